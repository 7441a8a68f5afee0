import type { Command } from 'commander';
import type { BackupRunObject, StackVolumes } from '../../../common/api/data/backups.ts';
import { volumeNames } from '../../../common/data/backups/text.ts';
import { CliError } from '../../base/cli-error.ts';
import { collect } from '../../options/parse.ts';
import { type Context, forEachName } from '../../output/context.ts';
import { addRunOptions, awaitRuns, type RunFlags } from '../runs/await-runs.ts';
import { allTargetNames, targetPath } from './targets.ts';

interface BackupFlags extends RunFlags {
  readonly cluster?: boolean;
  readonly stack: readonly string[];
  readonly target?: string;
}

interface VerifyFlags extends RunFlags {
  readonly readData?: boolean;
}

export function register(backup: Command, context: Context): void {
  addRunOptions(backup.command('run'))
    .description("Back up volumes or the cluster's state now")
    .argument('[volume...]', 'each is backed up with the other volumes of its service')
    .option(
      '--cluster',
      "back up the cluster's state: stacks, secrets, users and local-only images",
    )
    .option('--stack <name>', "back up a stack's volumes", collect, [])
    .option('--target <name>', "target (default: that of the volume's policy, or the only one)")
    .action((volumes: string[], flags: BackupFlags) => run(context, volumes, flags));
  addRunOptions(backup.command('verify'))
    .description("Check the integrity of targets' repositories")
    .argument('[target...]', 'all targets by default')
    .option('--read-data', 'also download and check all data')
    .action((targets: string[], flags: VerifyFlags) => verify(context, targets, flags));
}

/** A volume that is refused fails the command, but the others are still backed up. */
async function run(context: Context, named: string[], flags: BackupFlags): Promise<void> {
  if (named.length + flags.stack.length === 0 && !flags.cluster)
    throw new CliError('specify volumes, --stack NAME or --cluster');
  const volumes = [...named];
  await forEachName(context, flags.stack, async (stack) => {
    const path = `/stacks/${encodeURIComponent(stack)}/backup-volumes`;
    const { Volumes, Warnings } = await context.api.get<StackVolumes>(path);
    for (const warning of Warnings) context.err.write(`WARNING: ${warning}\n`);
    if (Volumes.length === 0) throw new CliError(`stack ${stack} has no volume to back up`);
    volumes.push(...Volumes);
  });
  const runs: BackupRunObject[] = [];
  const start = async (what: object) => {
    const body = { ...what, Target: flags.target };
    runs.push(await context.api.post('/backups/create', { body }));
  };
  await forEachName(context, volumes, async (Volume) => {
    if (!runs.flatMap(volumeNames).includes(Volume)) await start({ Volume });
  });
  if (flags.cluster) await forEachName(context, ['cluster'], () => start({ Cluster: true }));
  await awaitRuns(context, runs, flags);
}

async function verify(context: Context, named: string[], flags: VerifyFlags): Promise<void> {
  const runs: BackupRunObject[] = [];
  const body = { ReadData: flags.readData };
  await forEachName(
    context,
    named.length > 0 ? named : await allTargetNames(context),
    async (name) => {
      runs.push(await context.api.post(`${targetPath(name)}/verify`, { body }));
    },
  );
  await awaitRuns(context, runs, flags);
}
