import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSimulation } from '../run.ts';
import { type Failure, runBatch, seedRange } from './batch.ts';

const init = { jobs: 2, faults: 'drawn', minutes: 10 } as const;
const script = new URL(`./broken-runner${import.meta.url.slice(-3)}`, import.meta.url);
const silent = { failed: () => undefined, progress: () => undefined };

test('a batch deals its seeds out to processes, and adds up what they did', async () => {
  const failures: Failure[] = [];
  const events = {
    failed: (failure: Failure) => failures.push(failure),
    progress: () => undefined,
  };
  const summary = await runBatch({ ...init, seeds: seedRange(1, 2) }, events);
  const alone = [await runSimulation({ seed: 1 }), await runSimulation({ seed: 2 })];
  assert.equal(summary.runs, 2);
  assert.equal(
    summary.events,
    alone.reduce((sum, { events }) => sum + events, 0),
  );
  assert.deepEqual(failures, []);
});

test('a seed that brings its process down has failed, and the others run', async () => {
  const failures: Failure[] = [];
  const events = {
    failed: (failure: Failure) => failures.push(failure),
    progress: () => undefined,
  };
  const summary = await runBatch({ ...init, seeds: [1, 2, 3], runner: { script } }, events);
  assert.equal(summary.runs, 3);
  assert.deepEqual(failures, [{ seed: 2, message: 'its process ended with 7' }]);
  assert.deepEqual(summary.failures, failures);
});

test('a seed in a synchronous loop fails, and the next one runs', async () => {
  const runner = { script, cpuLimitMs: 1_500 };
  const summary = await runBatch({ ...init, seeds: [12, 13], jobs: 1, runner }, silent);
  assert.equal(summary.runs, 2);
  const message = 'stuck in a loop: no result after 1.5 s of CPU time';
  assert.deepEqual(summary.failures, [{ seed: 12, message }]);
});

test('a seed that blocks without using CPU fails', async () => {
  const runner = { script, timeoutMs: 500 };
  const summary = await runBatch({ ...init, seeds: [22], runner }, silent);
  assert.deepEqual(summary.failures, [{ seed: 22, message: 'blocked: no result after 0.5 s' }]);
});

test('no run is begun when time is up', async () => {
  const summary = await runBatch({ ...init, seeds: [1, 2, 3], minutes: 0 }, silent);
  assert.equal(summary.runs, 0);
});
