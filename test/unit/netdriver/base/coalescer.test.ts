import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Coalescer } from '../../../../netdriver/base/coalescer.ts';
import fc from '../../../support/fast-check.ts';

describe('a coalescer', () => {
  test('never runs twice at once, and each call sees a run that began after it', async () => {
    await fc.assert(
      fc.asyncProperty(fc.scheduler(), fc.integer({ min: 1, max: 12 }), async (s, calls) => {
        let running = 0;
        let started = 0;
        const coalescer = new Coalescer(async () => {
          running += 1;
          started += 1;
          assert.equal(running, 1);
          await s.schedule(Promise.resolve());
          running -= 1;
        });
        const waits = Array.from({ length: calls }, (_, i) =>
          s.schedule(Promise.resolve(i)).then(async () => {
            const before = started;
            await coalescer.run();
            assert.ok(started > before);
          }),
        );
        await s.waitFor(Promise.all(waits));
        assert.ok(started <= calls);
      }),
    );
  });

  test('lets the calls of its rest share a run, and does not wait for it to stop', async () => {
    let wake = () => {};
    const rested = new Promise<void>((resolve) => {
      wake = resolve;
    });
    let runs = 0;
    const coalescer = new Coalescer(
      async () => {
        runs += 1;
      },
      () => rested,
    );
    await coalescer.run();
    const shared = [coalescer.run(), coalescer.run()];
    assert.equal(runs, 1);
    wake();
    await Promise.all(shared);
    assert.equal(runs, 2);
    await coalescer.stop();
  });
});
