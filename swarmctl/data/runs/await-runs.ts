import type { Command } from 'commander';
import type { BackupRunObject } from '../../../common/docker/api-backups.ts';
import { type Context, print } from '../../context.ts';
import { followRuns } from './follow.ts';
import { type ResumeOptions, waitUntilResumed } from './resumed-tasks.ts';

export interface RunFlags extends ResumeOptions {
  readonly detach?: boolean;
}

export function addRunOptions(command: Command): Command {
  return command
    .option('-d, --detach', 'print the ID of each run, and exit without waiting')
    .option('-q, --quiet', 'suppress progress output');
}

/** Waits for the runs, and for the tasks that a restore starts. */
export async function awaitRuns(
  context: Context,
  runs: readonly BackupRunObject[],
  flags: RunFlags,
): Promise<void> {
  if (runs.length === 0) return;
  if (flags.detach) return print(context, runs.map(({ ID }) => ID).join('\n'));
  if (context.isTerminal && !flags.quiet)
    print(context, 'Runs continue if you press Ctrl-C: see `swarmctl backup runs`.');
  for (const run of await followRuns(context, runs, flags)) {
    if (run.Phase === 'completed') await waitUntilResumed(context, run, flags);
  }
}
