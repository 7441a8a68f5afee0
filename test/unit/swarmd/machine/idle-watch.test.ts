import assert from 'node:assert/strict';
import { test } from 'node:test';
import { IdleWatch } from '../../../../swarmd/machine/idle-watch.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

test('a process is idle after ten quiet seconds, and busy after one of work', () => {
  const clock = new VirtualClock();
  const changes: boolean[] = [];
  let usedMs = 0;
  const watch = new IdleWatch({
    clock,
    cpuMs: () => usedMs,
    onChange: (isIdle) => changes.push(isIdle),
  });
  const run = (seconds: number, cpuMsEach: number) => {
    for (let i = 0; i < seconds; i++) {
      usedMs += cpuMsEach;
      clock.pass(1000);
    }
    return watch.isIdle;
  };
  watch.start();
  assert.equal(run(9, 10), false);
  assert.equal(run(30, 10), true);
  assert.equal(run(1, 100), false);
  assert.equal(run(9, 10), false);
  assert.equal(run(1, 10), true);
  assert.deepEqual(changes, [true, false, true]);
});
