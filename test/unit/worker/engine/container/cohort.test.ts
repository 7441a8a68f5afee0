import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sleep } from '../../../../../common/async/clock.ts';
import { Cohort } from '../../../../../worker/engine/container/cohort.ts';
import { VirtualClock } from '../../../../support/virtual-clock.ts';

/** When each operation continues, given how long its work takes. */
async function continuations(...durations: number[]): Promise<number[]> {
  const clock = new VirtualClock();
  const cohort = new Cohort({ clock }, { sizeMax: 3, waitMaxMs: 100 });
  const start = clock.monotonic();
  const times = durations.map(async (ms) => {
    await cohort.join(sleep(clock, ms));
    return clock.monotonic() - start;
  });
  await clock.advance(1_000);
  return Promise.all(times);
}

test('an operation that is alone continues at once', async () => {
  assert.deepEqual(await continuations(10), [10]);
});

test('operations continue together, in groups of a limited size', async () => {
  assert.deepEqual(await continuations(10, 20, 30, 40, 50), [30, 30, 30, 50, 50]);
});

test('slow work delays the others for a limited time', async () => {
  assert.deepEqual(await continuations(10, 500), [110, 500]);
});
