import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Failure, runBatch } from './batch.ts';

const init = { start: 1, jobs: 2, faults: 'drawn', minutes: 10 } as const;
const script = new URL(`./broken-runner${import.meta.url.slice(-3)}`, import.meta.url);
const silent = { failed: () => undefined, progress: () => undefined };

test('a seed that brings its process down has failed, and the others run', async () => {
  const failures: Failure[] = [];
  const events = {
    failed: (failure: Failure) => failures.push(failure),
    progress: () => undefined,
  };
  const summary = await runBatch({ ...init, runs: 3, runner: { script } }, events);
  assert.equal(summary.runs, 3);
  assert.deepEqual(failures, [{ seed: 2, message: 'its process ended with 7' }]);
  assert.deepEqual(summary.failures, failures);
});

test('a seed in a synchronous loop fails, and the next one runs', async () => {
  const runner = { script, cpuLimitMs: 1_500 };
  const summary = await runBatch({ ...init, start: 12, runs: 2, jobs: 1, runner }, silent);
  assert.equal(summary.runs, 2);
  const message = 'stuck in a loop: no result after 1.5 s of CPU time';
  assert.deepEqual(summary.failures, [{ seed: 12, message }]);
});

test('a seed that blocks without using CPU fails', async () => {
  const runner = { script, timeoutMs: 500 };
  const summary = await runBatch({ ...init, start: 22, runs: 1, runner }, silent);
  assert.deepEqual(summary.failures, [{ seed: 22, message: 'blocked: no result after 0.5 s' }]);
});

test('no run is begun when time is up', async () => {
  const summary = await runBatch({ ...init, runs: 3, minutes: 0 }, silent);
  assert.equal(summary.runs, 0);
});
