import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FAILING, GOOD, isFailed, runReleases, SLOW } from './releases.ts';

const RUNS = Number(process.env.SWARM_CANARY_RUNS ?? 500);
const RELIABLE_FROM_RPS = 100;

/** Declares the tests of how often simulated releases fail at `rps` requests per second. */
export function testVerdictRates(rps: number): void {
  test(`${rps} requests/s: at most 1 in 100 good releases fails`, (t) => {
    for (const steps of [GOOD.steps, [10, 100]]) {
      const failed = runReleases({ ...GOOD, steps }, rps, RUNS).filter(isFailed);
      t.diagnostic(`steps ${steps.join('/')}: ${failed.length} of ${RUNS} failed`);
      assert.ok(failed.length <= RUNS / 100, failed.map(({ reason }) => reason).join('\n'));
    }
  });

  test(`${rps} requests/s: bad releases fail the first step, given enough traffic`, (t) => {
    for (const [name, release] of Object.entries({ FAILING, SLOW })) {
      const failed = runReleases(release, rps, RUNS).filter(isFailed);
      const durations = failed.map(({ durationMs }) => durationMs).sort((a, b) => a - b);
      t.diagnostic(
        `${name}: ${failed.length} of ${RUNS} failed, median ${durations[failed.length >> 1] ?? 0} ms`,
      );
      if (rps >= RELIABLE_FROM_RPS) assert.ok(failed.length >= 0.99 * RUNS, name);
    }
  });
}
