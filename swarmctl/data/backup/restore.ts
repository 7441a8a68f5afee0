import type { Command } from 'commander';
import type {
  BackupObject,
  BackupRunObject,
  RestorePlan,
  RestoreRequest,
  StackRestoreRequest,
} from '../../../common/api/data/backups.ts';
import { CliError } from '../../base/cli-error.ts';
import { isNotFound } from '../../client/client.ts';
import { collect, parseDuration } from '../../options/parse.ts';
import { confirm } from '../../options/prompt.ts';
import type { Context } from '../../output/context.ts';
import { addRunOptions, awaitRuns, type RunFlags } from '../runs/await-runs.ts';
import { printStackPlan, printVolumePlan } from './restore-plan.ts';

interface RestoreFlags extends RunFlags {
  readonly alone?: boolean;
  readonly as?: string;
  readonly backup?: string;
  readonly exclude: readonly string[];
  readonly node?: string;
  readonly stack: readonly string[];
  readonly target?: string;
  readonly yes?: boolean;
}

const PATH = '/backups/restore';
const VOLUME_FLAGS = ['alone', 'as', 'node'] as const;

export function register(backup: Command, context: Context): void {
  addRunOptions(backup.command('restore'))
    .description('Restore a volume, in place or under a new name, or all volumes of a stack')
    .argument('[volume]', 'its name in the backup')
    .option('--alone', 'do not restore the other volumes of the same snapshot')
    .option('--as <name>', 'create this volume, and change no other')
    .option(
      '--backup <id>',
      'backup to restore (default: the latest); with --stack, the other volumes get those nearest to it in time',
    )
    .option(
      '--exclude <volume>',
      'with --stack, leave this volume or NODE/VOLUME as it is',
      collect,
      [],
    )
    .option(
      '--node <node>',
      "node to restore on (default: the volume's, or one that can run its services); of a per-node volume, it also selects that node's backups",
    )
    .option('--stack <name>', "restore a stack's volumes together", collect, [])
    .option('--target <name>', "target (default: that of the volume's policy, or the only one)")
    .option(
      '--timeout <duration>',
      'how long to wait for the tasks to run again (default: 5m)',
      parseDuration,
    )
    .option('-y, --yes', 'do not ask for confirmation')
    .action((volume: string | undefined, flags: RestoreFlags) => restore(context, volume, flags));
}

async function restore(
  context: Context,
  volume: string | undefined,
  flags: RestoreFlags,
): Promise<void> {
  // An unset shell variable must not select the latest backup, or a restore in place.
  const [empty] = Object.entries(flags).find(([, value]) => [value].flat().includes('')) ?? [];
  if (empty) throw new CliError(`--${empty} is empty`);
  const [stack, other] = flags.stack;
  if (other) throw new CliError('restore one stack at a time');
  if (stack && volume === undefined) return restoreStack(context, stack, flags);
  if (stack || volume === undefined) throw new CliError('specify either a volume or --stack NAME');
  if (flags.exclude.length > 0) throw new CliError('--exclude requires --stack');
  return restoreVolume(context, volume, flags);
}

async function restoreVolume(context: Context, Volume: string, flags: RestoreFlags): Promise<void> {
  const { alone: Alone, as: As, backup: Backup, node: Node, target: Target } = flags;
  const request: RestoreRequest = { Volume, Target, Backup, As, Node, Alone };
  const start = (body: RestoreRequest) => context.api.post<BackupRunObject>(PATH, { body });
  if (As || flags.yes) return awaitRuns(context, [await start(request)], flags);
  const plan = await context.api.post<RestorePlan>(PATH, { body: { ...request, DryRun: true } });
  printVolumePlan(context, plan, Node);
  await confirmPlan(context, plan, flags);
  // The backup is pinned, since a newer one may complete during the prompt.
  const seen = plan.Backups[0] as BackupObject;
  const run = await start({ ...request, Target: seen.Target, Backup: seen.ID });
  await awaitRuns(context, [run], flags, plan.Warnings);
}

async function restoreStack(context: Context, stack: string, flags: RestoreFlags): Promise<void> {
  const misplaced = VOLUME_FLAGS.find((name) => flags[name]);
  if (misplaced)
    throw new CliError(`--${misplaced} applies to one volume, and cannot be used with --stack`);
  const path = `/stacks/${encodeURIComponent(stack)}/restore`;
  const request: StackRestoreRequest = {
    Target: flags.target,
    Backup: flags.backup,
    Exclude: flags.exclude,
  };
  const plan = await context.api
    .post<RestorePlan>(path, { body: { ...request, DryRun: true } })
    .catch(explainOlderDaemon);
  if (!flags.yes || !(flags.quiet || flags.detach)) printStackPlan(context, plan, stack);
  await confirmPlan(context, plan, flags);
  const body: StackRestoreRequest = { ...request, Pinned: plan.Backups.map(({ ID }) => ID) };
  await awaitRuns(context, await context.api.post(path, { body }), flags, plan.Warnings);
}

function confirmPlan(context: Context, plan: RestorePlan, flags: RestoreFlags): Promise<void> {
  for (const warning of plan.Warnings) context.err.write(`WARNING: ${warning}\n`);
  return confirm(context, flags);
}

function explainOlderDaemon(error: unknown): never {
  if (!isNotFound(error) || error.message !== 'page not found') throw error;
  throw new CliError(
    '--stack requires swarm-ts 0.5.0 or later: upgrade the managers, or restore each volume by its name',
  );
}
