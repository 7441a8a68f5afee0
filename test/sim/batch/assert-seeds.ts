import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { runBatch } from './batch.ts';
import type { Suite } from './messages.ts';
import { describeFailure, describeSummary } from './report.ts';

/** Runs the seeds, and fails with the command that repeats each failure. */
export async function assertSeeds(
  t: TestContext,
  faults: Suite,
  seeds: Iterable<number>,
): Promise<void> {
  const summary = await runBatch(
    { seeds, jobs: 1, faults, minutes: Infinity },
    { failed: () => undefined, progress: () => undefined },
  );
  t.diagnostic(describeSummary(summary));
  const failures = summary.failures.map(({ seed, message }) =>
    describeFailure({ seed, faults }, message),
  );
  assert.ok(failures.length === 0, failures.join('\n'));
  assert.ok(summary.operations > 0, 'no seed ran');
}
