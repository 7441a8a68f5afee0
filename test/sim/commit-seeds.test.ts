import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runBatch } from './batch/batch.ts';
import { commitSeed } from './batch/commit-seed.ts';
import { describeFailure, describeSummary } from './batch/report.ts';

test('one minute of seeds derived from the commit passes with all faults', async (t) => {
  const start = commitSeed(process.cwd());
  const faults = 'all';
  const summary = await runBatch(
    { start, runs: Infinity, jobs: 1, faults, minutes: 1 },
    { failed: () => undefined, progress: () => undefined },
  );
  t.diagnostic(`npm run sim -- --start ${start} --runs ${summary.runs} --faults ${faults}`);
  t.diagnostic(describeSummary(summary));
  const failures = summary.failures.map(({ seed, message }) =>
    describeFailure({ seed, faults }, message),
  );
  assert.ok(failures.length === 0, failures.join('\n'));
  assert.ok(summary.operations > 0, 'no seed ran');
});
