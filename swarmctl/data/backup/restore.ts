import type { Command } from 'commander';
import type {
  BackupObject,
  BackupRunObject,
  RestorePlan,
  RestoreRequest,
} from '../../../common/api/data/backups.ts';
import { CliError } from '../../base/cli-error.ts';
import { parseDuration } from '../../options/parse.ts';
import { confirm } from '../../options/prompt.ts';
import { type Context, print } from '../../output/context.ts';
import { ago } from '../../output/human.ts';
import { slotName } from '../follow/slots.ts';
import { addRunOptions, awaitRuns, type RunFlags } from '../runs/await-runs.ts';

interface RestoreFlags extends RunFlags {
  readonly alone?: boolean;
  readonly as?: string;
  readonly backup?: string;
  readonly node?: string;
  readonly target?: string;
  readonly yes?: boolean;
}

const PATH = '/backups/restore';

export function register(backup: Command, context: Context): void {
  addRunOptions(backup.command('restore'))
    .description('Restore a volume from a backup, in place or under a new name')
    .argument('<volume>', 'its name in the backup')
    .option('--alone', 'do not restore the other volumes of the same snapshot')
    .option('--as <name>', 'create this volume, and change no other')
    .option('--backup <id>', 'backup to restore (default: the latest)')
    .option(
      '--node <node>',
      "node to restore on (default: the volume's, or one that can run its services); of a per-node volume, it also selects that node's backups",
    )
    .option('--target <name>', "target (default: that of the volume's policy, or the only one)")
    .option(
      '--timeout <duration>',
      'how long to wait for the tasks to run again (default: 5m)',
      parseDuration,
    )
    .option('-y, --yes', 'do not ask for confirmation')
    .action((volume: string, flags: RestoreFlags) => restore(context, volume, flags));
}

async function restore(context: Context, Volume: string, flags: RestoreFlags): Promise<void> {
  // An unset shell variable must not select the latest backup, or a restore in place.
  const [empty] = Object.entries(flags).find(([, value]) => value === '') ?? [];
  if (empty) throw new CliError(`--${empty} is empty`);
  const { alone: Alone, as: As, backup: Backup, node: Node, target: Target } = flags;
  const request = { Volume, Target, Backup, As, Node, Alone };
  const body = As || flags.yes ? request : await confirmed(context, request);
  await awaitRuns(context, [await context.api.post<BackupRunObject>(PATH, { body })], flags);
}

/** Pins the backup that the user saw, since a newer one may complete during the prompt. */
async function confirmed(context: Context, request: RestoreRequest): Promise<RestoreRequest> {
  const body = { ...request, DryRun: true };
  const { Backups, Slots, Warnings } = await context.api.post<RestorePlan>(PATH, { body });
  const { ID, Target, CreatedAt, OtherCluster, Node } = Backups[0] as BackupObject;
  const names = Backups.map(({ Volume }) => Volume).join(', ');
  const copy = Node ? ` on ${request.Node ?? 'its node'}` : '';
  const origin = Node ? ` It was taken on ${Node}.` : '';
  const when = `${CreatedAt.replace(/\.\d+/, '')} (${ago(CreatedAt, Date.now()).toLowerCase()})`;
  print(
    context,
    `This replaces ${names}${copy} with the backup of ${when} from ${Target}.${origin}`,
  );
  if (OtherCluster) print(context, 'That backup is from another cluster.');
  if (Slots.length > 0) print(context, `It restarts ${Slots.map(slotName).join(', ')}.`);
  print(context, 'The replaced data is kept.');
  for (const warning of Warnings) context.err.write(`WARNING: ${warning}\n`);
  await confirm(context, {});
  return { ...request, Target, Backup: ID };
}
