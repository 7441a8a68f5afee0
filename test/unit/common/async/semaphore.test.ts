import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Mutex } from '../../../../common/async/semaphore.ts';

test('a mutex runs actions in order, after run has returned, and survives a failure', async () => {
  const mutex = new Mutex();
  const events: string[] = [];
  const runs = ['a', 'b'].map((name) =>
    mutex.run(async () => {
      events.push(`start ${name}`);
      await Promise.resolve();
      events.push(`end ${name}`);
      if (name === 'a') throw new Error('failed');
    }),
  );
  assert.equal(events.length, 0);
  const results = (await Promise.allSettled(runs)).map(({ status }) => status);
  assert.deepEqual(results, ['rejected', 'fulfilled']);
  assert.deepEqual(events, ['start a', 'end a', 'start b', 'end b']);
});
