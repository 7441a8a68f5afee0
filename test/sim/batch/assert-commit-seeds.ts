import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { runBatch } from './batch.ts';
import { commitSeed } from './commit-seed.ts';
import type { Suite } from './messages.ts';
import { describeFailure, describeSummary } from './report.ts';

/** Runs the seeds that follow from the commit, and prints the command that repeats them. */
export async function assertCommitSeeds(
  t: TestContext,
  faults: Suite,
  minutes: number,
): Promise<void> {
  const start = commitSeed(process.cwd());
  const summary = await runBatch(
    { start, runs: Infinity, jobs: 1, faults, minutes },
    { failed: () => undefined, progress: () => undefined },
  );
  t.diagnostic(`npm run check -- sim --start ${start} --runs ${summary.runs} --faults ${faults}`);
  t.diagnostic(describeSummary(summary));
  const failures = summary.failures.map(({ seed, message }) =>
    describeFailure({ seed, faults }, message),
  );
  assert.ok(failures.length === 0, failures.join('\n'));
  assert.ok(summary.operations > 0, 'no seed ran');
}
