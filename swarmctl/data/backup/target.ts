import type { Command } from 'commander';
import type {
  BackupTargetCreateRequest,
  BackupTargetObject,
  BackupTargetResult,
  BackupTargetUpdateRequest,
  ClusterBackupPolicy,
} from '../../../common/api/data/backups.ts';
import { parseAddress } from '../../../common/data/backups/address.ts';
import { parseClusterPolicy } from '../../../common/data/backups/cluster-policy.ts';
import { CliError, withHint } from '../../base/cli-error.ts';
import { type Context, forEachName, print } from '../../output/context.ts';
import { ago } from '../../output/human.ts';
import { type Column, LIST_FORMAT, type ListOptions, printList } from '../../output/list.ts';
import {
  type AccessFlags,
  ADDRESS_ARGUMENT,
  addAccessOptions,
  addCredentialOptions,
  type CredentialFlags,
  gatherAccess,
  gatherCredentials,
  hasCredentialFlags,
} from '../target-access/index.ts';
import { listTargets, targetPath } from './targets.ts';

interface PolicyFlags {
  readonly clusterSchedule?: string;
  readonly clusterTimezone?: string;
  readonly clusterKeep?: string;
}

type UpdateFlags = CredentialFlags & PolicyFlags & { readonly credentials?: boolean };

const NO_POLICY: ClusterBackupPolicy = { Schedule: '', TimeZone: '', Keep: '' };

const COLUMNS: readonly Column<BackupTargetObject>[] = [
  { key: 'Name', header: 'NAME', value: ({ Name }) => Name },
  { key: 'Address', header: 'ADDRESS', value: ({ Address }) => Address },
  {
    key: 'Schedule',
    header: 'CLUSTER SCHEDULE',
    value: ({ Cluster }) => Cluster.Schedule,
    cell: ({ Cluster }) => `${Cluster.Schedule} ${Cluster.TimeZone}`.trim() || 'not scheduled',
  },
  { key: 'TimeZone', header: 'TIME ZONE', value: ({ Cluster }) => Cluster.TimeZone, hidden: true },
  { key: 'Keep', header: 'CLUSTER KEEP', value: ({ Cluster }) => Cluster.Keep || 'all' },
  {
    key: 'LastClusterBackupAt',
    header: 'LAST CLUSTER BACKUP',
    value: ({ LastClusterBackupAt = '' }) => LastClusterBackupAt,
    cell: ({ LastClusterBackupAt: at }) => (at ? ago(at, Date.now()) : 'never'),
  },
  { key: 'Error', header: 'ERROR', value: (target) => target.Error?.split('\n')[0] ?? '' },
];

export function register(backup: Command, context: Context): void {
  const target = backup.command('target').description('Manage the storage that backups go to');
  addPolicyOptions(addAccessOptions(target.command('add')))
    .alias('create')
    .description('Test a target, and initialize it unless it already has a repository')
    .argument('<name>')
    .argument(...ADDRESS_ARGUMENT)
    .action((name: string, address: string, flags) => add(context, name, address, flags));
  target
    .command('ls')
    .alias('list')
    .description('List backup targets')
    .option(...LIST_FORMAT)
    .option('-q, --quiet', 'print names only')
    .action(async (flags: ListOptions) => {
      printList(context, await listTargets(context), COLUMNS, flags, ({ Name }) => Name);
    });
  addPolicyOptions(addCredentialOptions(target.command('update')))
    .description("Replace a target's credentials, or change the schedule of the cluster's backup")
    .argument('<target>')
    .option('--credentials', 'replace the S3 access key from the environment or a prompt')
    .action((name: string, flags: UpdateFlags) => update(context, name, flags));
  target
    .command('rm')
    .alias('remove')
    .description('Remove targets and their passwords from the cluster; the backups are kept')
    .argument('<target...>')
    .option('-f, --force', "remove a target although volumes' policies name it")
    .action((names: string[], { force }: { force?: boolean }) =>
      forEachName(context, names, async (name) => {
        const { Warnings } = await context.api.delete<{ Warnings: string[] }>(targetPath(name), {
          force,
        });
        for (const warning of Warnings) context.err.write(`WARNING: ${warning}\n`);
        print(context, name);
      }),
    );
}

function addPolicyOptions(command: Command): Command {
  return command
    .option(
      '--cluster-schedule <expression>',
      `when to back up the cluster's state: a cron expression such as "0 4 * * *", or none`,
    )
    .option('--cluster-timezone <zone>', 'time zone of that schedule (default: UTC)')
    .option('--cluster-keep <rules>', 'retention of those backups, e.g. daily=7,weekly=4, or all');
}

async function add(
  context: Context,
  Name: string,
  address: string,
  flags: AccessFlags & PolicyFlags,
): Promise<void> {
  // These checks precede the prompts, so that a refusal does not waste a saved password.
  const Cluster = changedPolicy(NO_POLICY, flags);
  const others = await listTargets(context);
  if (others.some((other) => other.Name === Name))
    throw new CliError(`backup target ${Name} already exists: see \`swarmctl backup target ls\``);
  const access = await gatherAccess(context, address, flags, { mayBeNew: true });
  print(context, `Testing ${access.Address}`);
  const body: BackupTargetCreateRequest = { Name, ...access, Cluster };
  const result = await context.api.post<BackupTargetResult>('/backup-targets/create', { body });
  const repository = result.Initialized ? 'a new repository' : 'its existing repository';
  print(context, `Added target ${Name}, with ${repository}.`);
  print(context, 'Keep its address, password and credentials outside the cluster.');
  await warn(context, Name, result);
}

async function update(context: Context, name: string, flags: UpdateFlags): Promise<void> {
  const target = await context.api.get<BackupTargetObject>(targetPath(name));
  const Cluster = changedPolicy(target.Cluster, flags);
  const Credentials =
    flags.credentials || hasCredentialFlags(flags)
      ? await gatherCredentials(context, parseAddress(target.Address), flags)
      : undefined;
  if (!Cluster && !Credentials)
    throw new CliError('nothing to update: see `swarmctl backup target update --help`');
  const body: BackupTargetUpdateRequest = { Cluster, Credentials };
  const result = await context.api.post<BackupTargetResult>(`${targetPath(name)}/update`, { body });
  print(context, name);
  await warn(context, name, result);
}

/** Undefined without policy flags. */
function changedPolicy(
  current: ClusterBackupPolicy,
  { clusterSchedule, clusterTimezone, clusterKeep }: PolicyFlags,
): ClusterBackupPolicy | undefined {
  if ((clusterSchedule ?? clusterTimezone ?? clusterKeep) === undefined) return undefined;
  const Schedule = clusterSchedule === 'none' ? '' : (clusterSchedule ?? current.Schedule);
  const policy = {
    Schedule,
    TimeZone: clusterTimezone ?? (Schedule && current.TimeZone),
    Keep: clusterKeep === 'all' ? '' : (clusterKeep ?? current.Keep),
  };
  withHint(() => parseClusterPolicy(policy));
  return policy;
}

async function warn(context: Context, name: string, result: BackupTargetResult): Promise<void> {
  for (const warning of result.Warnings) context.err.write(`WARNING: ${warning}\n`);
  if ((await listTargets(context)).some(({ Cluster }) => Cluster.Schedule)) return;
  context.err.write(
    "WARNING: no backup of the cluster's state (stacks, secrets, users) is scheduled. To schedule one:\n" +
      `  swarmctl backup target update ${name} --cluster-schedule @daily --cluster-keep daily=7\n`,
  );
}
