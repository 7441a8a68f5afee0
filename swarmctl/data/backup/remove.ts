import type { Command } from 'commander';
import type {
  BackupObject,
  BackupRemovalPlan,
  BackupRemovalRequest,
  BackupRunObject,
} from '../../../common/api/data/backups.ts';
import { noteOf, shortBackupId } from '../../../common/data/backups/text.ts';
import { CliError } from '../../base/cli-error.ts';
import { confirm } from '../../options/prompt.ts';
import { type Context, print } from '../../output/context.ts';
import { addRunOptions, awaitRuns, type RunFlags } from '../runs/await-runs.ts';
import { backupSubject } from '../runs/run-status.ts';

interface RemoveFlags extends RunFlags {
  readonly target?: string;
  readonly yes?: boolean;
}

const PATH = '/backups/remove';

export function register(backup: Command, context: Context): void {
  addRunOptions(backup.command('rm'))
    .alias('remove')
    .description('Remove backups from a target, and free their space')
    .argument('<id...>', 'IDs, or unique prefixes')
    .option('--target <name>', 'target (default: the only one)')
    .option('-y, --yes', "do not ask; without a terminal, required for a volume's newest backup")
    .action((ids: string[], flags: RemoveFlags) => remove(context, ids, flags));
}

async function remove(context: Context, IDs: string[], flags: RemoveFlags): Promise<void> {
  if (flags.target === '') throw new CliError('--target is empty');
  const request = { Target: flags.target, IDs, Force: flags.yes };
  const body = flags.yes || !context.input.isTTY ? request : await confirmed(context, request);
  await awaitRuns(context, [await context.api.post<BackupRunObject>(PATH, { body })], flags);
}

/** Pins the backups that the user saw. */
async function confirmed(
  context: Context,
  request: BackupRemovalRequest,
): Promise<BackupRemovalRequest> {
  const body = { ...request, DryRun: true };
  const { Backups, Newest, Warnings } = await context.api.post<BackupRemovalPlan>(PATH, { body });
  const { Target } = Backups[0] as BackupObject;
  print(context, `This permanently removes from ${Target}:`);
  for (const backup of Backups) {
    const { ID, Volume, CreatedAt } = backup;
    const notes = [Newest.includes(ID) && 'its NEWEST backup', noteOf(backup)].filter(Boolean);
    const line = `  ${shortBackupId(ID)} of ${backupSubject(Volume)}, taken at ${CreatedAt.replace(/\.\d+/, '')}`;
    print(context, notes.length > 0 ? `${line} (${notes.join(', ')})` : line);
  }
  for (const warning of Warnings) context.err.write(`WARNING: ${warning}\n`);
  await confirm(context, {});
  return { Target, IDs: Backups.map(({ ID }) => ID), Force: Newest.length > 0 };
}
