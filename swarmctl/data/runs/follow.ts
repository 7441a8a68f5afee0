import { setTimeout as delay } from 'node:timers/promises';
import { type BackupRunObject, hasRunEnded } from '../../../common/docker/api-backups.ts';
import { type Context, print } from '../../context.ts';
import { Lines } from '../../output/lines.ts';
import { Reconnect } from '../../reconnect.ts';
import { runOutcome, runStatus, runTitle } from './run-status.ts';

const POLL_MS = 250;

export function runPath(reference: string): string {
  return `/backup-runs/${encodeURIComponent(reference)}`;
}

/**
 * Shows the runs' progress and outcomes, through a failover or a daemon restart. Sets the exit code unless
 * all of them complete, and resolves with their final states.
 */
export async function followRuns(
  context: Context,
  begun: readonly BackupRunObject[],
  { quiet = false }: { readonly quiet?: boolean | undefined },
): Promise<BackupRunObject[]> {
  const screen = new Lines(context, { quiet });
  const ended: BackupRunObject[] = [];
  for (let runs = begun; ; runs = await refresh(context, runs)) {
    for (const run of runs.filter(hasRunEnded)) {
      if (context.isTerminal) screen.show([]);
      report(context, run, quiet);
      ended.push(run);
    }
    runs = runs.filter((run) => !hasRunEnded(run));
    if (runs.length === 0) return ended;
    screen.show(runs.map((run) => `${runTitle(run)}: ${runStatus(run, context.isTerminal)}`));
    await delay(POLL_MS);
  }
}

async function refresh(
  context: Context,
  runs: readonly BackupRunObject[],
): Promise<BackupRunObject[]> {
  const reconnect = new Reconnect();
  for (;;) {
    try {
      const current: BackupRunObject[] = [];
      for (const { ID } of runs) current.push(await context.api.get(runPath(ID)));
      return current;
    } catch (error) {
      await reconnect.after(error).catch(() => {
        const ids = runs.map(({ ID }) => ID).join(' ');
        context.err.write(`Nothing was cancelled. On any manager: swarmctl backup wait ${ids}\n`);
        throw error;
      });
    }
  }
}

function report(context: Context, run: BackupRunObject, quiet: boolean): void {
  if (run.Phase !== 'completed') {
    const outcome = run.Phase === 'failed' ? `failed: ${run.Error}` : 'was cancelled';
    context.err.write(`the ${runTitle(run)} ${outcome}\n`);
    context.exit.code = 1;
  } else if (!quiet) for (const line of runOutcome(run)) print(context, line);
  for (const warning of run.Warnings) context.err.write(`WARNING: ${warning}\n`);
}
