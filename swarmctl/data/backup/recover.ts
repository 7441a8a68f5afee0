import { type Command, Option } from 'commander';
import type { RecoveryPlan, RecoveryProgress } from '../../../common/api/data/recovery.ts';
import type { Info } from '../../../common/api/docker/objects.ts';
import { plural } from '../../../common/base/text.ts';
import { humanSize } from '../../../common/formats/units.ts';
import { CliError } from '../../base/cli-error.ts';
import { addAddressOptions, type JoinFlags, printJoinCommand } from '../../cluster/swarm/join.ts';
import { unlockText } from '../../cluster/swarm/unlock-key.ts';
import { parseCount, parseDuration } from '../../options/parse.ts';
import { confirm } from '../../options/prompt.ts';
import { type Context, print } from '../../output/context.ts';
import { jsonLines } from '../../output/json-lines.ts';
import { ACCEPT_FLAG, followRecovery, RESUME } from '../recovery/follow.ts';
import { planLines } from '../recovery/plan.ts';
import {
  type AccessFlags,
  ADDRESS_ARGUMENT,
  addAccessOptions,
  gatherAccess,
} from '../target-access/index.ts';

const NS_PER_MS = 1e6;

interface RecoverFlags extends AccessFlags, JoinFlags {
  readonly acceptDataLoss?: boolean;
  readonly backup?: string;
  readonly fromCluster?: string;
  readonly keepVolumes?: boolean;
  readonly nodes: number;
  readonly rehearsal?: boolean;
  readonly dryRun?: boolean;
  readonly resume?: boolean;
  readonly detach?: boolean;
  readonly yes?: boolean;
  readonly timeout: number;
}

export function register(backup: Command, context: Context): void {
  const command = backup
    .command('recover')
    .description('Rebuild a lost swarm on this machine, with its images and volumes, from a target')
    .argument('[address]', ADDRESS_ARGUMENT[1]);
  addAddressOptions(addAccessOptions(command))
    .option(ACCEPT_FLAG, 'exit with 0 although some volumes are not restored')
    .option('--backup <id>', "backup of the cluster's state (default: the latest)")
    .option('-d, --detach', 'do not wait for the volumes and services')
    .option('--dry-run', 'print the plan and change nothing')
    .option('--from-cluster <id>', 'cluster to recover, if the target has several')
    .option('--keep-volumes', 'use the volumes that this machine has, instead of their backups')
    .option('--nodes <count>', 'restore no volume until this many nodes are ready', parseCount, 1)
    .option('--rehearsal', 'drop the backup schedules and webhooks, since the original still runs')
    .addOption(
      new Option('--resume', 'wait for the recovery that this swarm has begun').conflicts([
        'detach',
        'dryRun',
      ]),
    )
    .addOption(
      new Option(
        '--timeout <duration>',
        'stop waiting after this time without progress; 0 for never',
      )
        .argParser(parseDuration)
        .default(parseDuration('10m'), '10m'),
    )
    .option('-y, --yes', 'do not prompt for confirmation; this accepts no loss of data')
    .action(async (address: string | undefined, flags: RecoverFlags) => {
      if (!flags.resume) await begin(context, address, flags);
      if (flags.dryRun) return;
      if (flags.detach) return print(context, `The recovery continues: follow it with ${RESUME}.`);
      const acceptsLoss = flags.acceptDataLoss === true;
      await followRecovery(context, { timeoutMs: flags.timeout / NS_PER_MS, acceptsLoss });
    });
}

async function begin(
  context: Context,
  address: string | undefined,
  flags: RecoverFlags,
): Promise<void> {
  if (!address) throw new CliError("specify the target's address, or --resume");
  const { Swarm: swarm } = await context.api.get<Info>('/info');
  if (swarm.LocalNodeState !== 'inactive') {
    throw new CliError(
      `this node is already part of a swarm: recover on a machine that is in none, or follow a recovery that has begun with ${RESUME}`,
    );
  }
  if (!flags.yes && !flags.dryRun && Object.values(flags).includes('-'))
    throw new CliError('standard input cannot also answer the prompt: add --yes or --dry-run');
  const body = {
    ...(await gatherAccess(context, address, flags)),
    BackupID: flags.backup,
    ClusterID: flags.fromCluster,
    KeepVolumes: flags.keepVolumes,
    Nodes: flags.nodes,
    Rehearsal: flags.rehearsal,
    ListenAddr: flags.listenAddr,
    AdvertiseAddr: flags.advertiseAddr,
    DataPathAddr: flags.dataPathAddr,
    Availability: flags.availability,
  };
  const plan = await context.api.post<RecoveryPlan>('/swarm/recovery/plan', { body });
  for (const line of planLines(plan, Date.now())) print(context, line);
  const hasShared = plan.Volumes.some(({ Node }) => !Node);
  const isActive = flags.availability === 'active';
  if (isActive && flags.nodes <= 1 && plan.Nodes.length > 1 && hasShared)
    print(
      context,
      `Volumes go to this node if they can. To spread them, add --nodes ${plan.Nodes.length}.`,
    );
  if (plan.Volumes.some(({ Node }) => Node))
    print(
      context,
      'Each per-node copy needs a node: the one with its former hostname, or else any without a copy.',
    );
  if (flags.dryRun) return;
  const losses = plan.LostVolumes.length + (plan.EmptyVolumes ?? []).length;
  const isAsked = losses > 0 && !flags.yes;
  if (isAsked)
    print(
      context,
      `By continuing, you accept the loss of the data of ${plural(losses, 'volume')}.`,
    );
  await confirm(context, flags);
  const AcceptDataLoss = isAsked || flags.acceptDataLoss;
  // Before the swarm exists: a daemon that restarts from then on is locked.
  if (plan.UnlockKey) print(context, `\n${unlockText(plan.UnlockKey)}`);
  const nodeId = await createSwarm(context, { ...body, BackupID: plan.BackupID, AcceptDataLoss });
  print(context, `\nThe state is restored: current node (${nodeId}) is now a manager.\n`);
  await printJoinCommand(context, 'worker');
  if (!isActive)
    print(
      context,
      `\nThis node gets no volumes or tasks before "swarmctl node update --availability active ${nodeId}".`,
    );
  print(context, '');
}

async function createSwarm(context: Context, body: object): Promise<string> {
  const response = await context.api.stream('POST', '/swarm/recovery', { body });
  let nodeId: string | undefined;
  for await (const line of jsonLines<RecoveryProgress>(response)) {
    const { Bytes = 0, TotalBytes = 0, error } = line;
    if (error) throw new CliError(`${error}\nNo swarm was created: the command can be repeated.`);
    nodeId = line.NodeID;
    if (!nodeId) print(context, `Loading images: ${humanSize(Bytes)} of ${humanSize(TotalBytes)}`);
  }
  if (!nodeId) throw new CliError('the response ended early: repeat the command');
  return nodeId;
}
