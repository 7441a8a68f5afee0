import type { Command } from 'commander';
import { type BackupRunObject, hasRunEnded } from '../../../common/api/data/backups.ts';
import { runTitle } from '../../../common/data/backups/text.ts';
import { type Context, print } from '../../output/context.ts';
import { watchSite } from '../../service/site.ts';
import { follow, type OperationKind } from '../follow/operations.ts';
import {
  type ResumeOptions,
  type Resumption,
  slotName,
  waitUntilResumed,
} from '../follow/slots.ts';
import { batchFailure, expiryLines, runOutcome, runProgress } from './run-status.ts';

export interface RunFlags extends ResumeOptions {
  readonly detach?: boolean;
}

const DEFAULT_TIMEOUT_NS = 300e9;

export function runPath(reference: string): string {
  return `/backup-runs/${encodeURIComponent(reference)}`;
}

export function addRunOptions(command: Command): Command {
  return command
    .option('-d, --detach', 'print the ID of each run, and exit without waiting')
    .option('-q, --quiet', 'suppress progress output');
}

/** Waits for the runs, and for the tasks that a restore starts. Sets the exit code unless all complete. */
export async function awaitRuns(
  context: Context,
  runs: readonly BackupRunObject[],
  flags: RunFlags,
  shownWarnings: readonly string[] = [],
): Promise<void> {
  const [first, ...others] = runs;
  if (!first) return;
  const shown = new Set(shownWarnings);
  const warn = ({ Warnings }: BackupRunObject): void => {
    for (const warning of Warnings.filter((one) => !shown.has(one))) {
      shown.add(warning);
      context.err.write(`WARNING: ${warning}\n`);
    }
  };
  // The user can still cancel a restore while it downloads.
  runs.filter(({ Type }) => Type === 'restore').forEach(warn);
  if (flags.detach) return print(context, runs.map(({ ID }) => ID).join('\n'));
  if (context.isTerminal && !flags.quiet)
    print(context, 'Runs continue if you press Ctrl-C: see `swarmctl backup runs`.');
  const { quiet = false, timeout = DEFAULT_TIMEOUT_NS } = flags;
  const kind: OperationKind<BackupRunObject> = {
    pathOf: ({ ID }) => runPath(ID),
    hasEnded: hasRunEnded,
    progressOf: (run) => runProgress(run, context.isTerminal),
    resumeHint: (left) =>
      `Nothing was cancelled. On any manager: swarmctl backup wait ${left.map(({ ID }) => ID).join(' ')}`,
    report: (run) => {
      report(context, run, quiet);
      // Several runs may share a backup of the state, and what that expired.
      for (const line of quiet ? [] : expiryLines(run)) {
        if (!shown.has(line)) print(context, line);
        shown.add(line);
      }
      warn(run);
    },
  };
  // The tasks serve until the backup is downloaded.
  const confirmSite = await watchSite(context, {
    volume: runs.flatMap(({ Type, Volumes }) =>
      Type === 'restore' ? Volumes.map(({ Name }) => Name) : [],
    ),
  });
  const ended = await follow(context, kind, [first, ...others], flags);
  for (const line of batchFailure(ended)) context.err.write(`${line}\n`);
  const restores = ended.filter(({ Type, Phase }) => Type === 'restore' && Phase === 'completed');
  if (restores.length === 0) return;
  await waitUntilResumed(context, resumptionOf(restores), { quiet, timeout });
  await confirmSite({ done: 'the data is restored', isRepair: true, quiet });
}

/** `restores` are in the order that they ended. */
function resumptionOf(restores: readonly BackupRunObject[]): Resumption {
  const slots = new Map(restores.flatMap(({ Slots }) => Slots).map((one) => [slotName(one), one]));
  return {
    slots: [...slots.values()],
    finishedAt: restores.at(-1)?.FinishedAt,
    outcome: 'restored',
  };
}

function report(context: Context, run: BackupRunObject, quiet: boolean): void {
  if (run.Phase !== 'completed') {
    const outcome = run.Phase === 'failed' ? `failed: ${run.Error}` : 'was cancelled';
    context.err.write(`the ${runTitle(run)} ${outcome}\n`);
    context.exit.code = 1;
  } else if (!quiet) for (const line of runOutcome(run)) print(context, line);
}
