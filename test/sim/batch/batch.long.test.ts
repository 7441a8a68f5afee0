import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSimulation } from '../run.ts';
import { type Failure, runBatch } from './batch.ts';

const init = { start: 1, jobs: 2, faults: 'drawn', minutes: 10 } as const;

test('a batch deals its seeds out to processes, and adds up what they did', async () => {
  const failures: Failure[] = [];
  const events = {
    failed: (failure: Failure) => failures.push(failure),
    progress: () => undefined,
  };
  const summary = await runBatch({ ...init, runs: 2 }, events);
  const alone = [await runSimulation({ seed: 1 }), await runSimulation({ seed: 2 })];
  assert.equal(summary.runs, 2);
  assert.equal(
    summary.events,
    alone.reduce((sum, { events }) => sum + events, 0),
  );
  assert.deepEqual(failures, []);
});
