import type { Command } from 'commander';
import type { VolumeStatus } from '../../../common/api/data/cluster-volumes.ts';
import type { VolumeProtectionObject } from '../../../common/api/data/volume-policies.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import { CliError } from '../../base/cli-error.ts';
import { ApiError, filtersQuery } from '../../client/client.ts';
import { refuseFlag } from '../../options/docker-flags.ts';
import { collect, toMap } from '../../options/parse.ts';
import { addPrune, reclaimed } from '../../options/prune.ts';
import { type Context, forEachName, print } from '../../output/context.ts';
import { labelsText, naturalCompare } from '../../output/human.ts';
import { addInspect } from '../../output/inspect.ts';
import { type Column, LIST_FORMAT, printList } from '../../output/list.ts';
import { inspectCopies, listClusterVolumes } from './list-cluster.ts';
import { addPolicyOptions, type PolicyFlags, policyLabels, updatePolicies } from './policies.ts';
import { noteOtherNodes, protectionColumns } from './protection-columns.ts';
import { stateText, statusColumns } from './status.ts';

interface VolumeObject {
  readonly Name: string;
  readonly Driver: string;
  readonly Mountpoint: string;
  readonly Scope: string;
  readonly Labels: Readonly<Record<string, string>> | null;
  /** Docker has none, or that of a volume plugin. */
  readonly Status?: Partial<VolumeStatus>;
}

interface VolumeList {
  readonly Volumes: readonly VolumeObject[] | null;
  readonly ProtectedElsewhere?: readonly VolumeProtectionObject[];
}

interface CreateFlags extends PolicyFlags {
  driver: string;
  label: string[];
  name?: string;
  opt: string[];
}

const COLUMNS: readonly Column<VolumeObject>[] = [
  { key: 'Driver', header: 'DRIVER', value: ({ Driver }) => Driver },
  { key: 'Name', header: 'VOLUME NAME', value: ({ Name }) => Name },
  { key: 'Mountpoint', header: 'MOUNTPOINT', value: (row) => row.Mountpoint, hidden: true },
  { key: 'Scope', header: 'SCOPE', value: ({ Scope }) => Scope, hidden: true },
  { key: 'Labels', header: 'LABELS', value: ({ Labels }) => labelsText(Labels), hidden: true },
];

const STATUS_COLUMNS: readonly Column<VolumeObject>[] = [
  {
    key: 'State',
    header: 'STATE',
    value: ({ Status }) => Status?.State ?? '',
    cell: ({ Status = {} }) => stateText(Status.State ?? '', Status),
  },
  ...statusColumns(({ Status = {} }: VolumeObject) => Status),
];

/** Docker's flags for volumes of CSI plugins. */
const CSI_FLAGS =
  'availability group limit-bytes required-bytes scope secret sharing topology-preferred topology-required type';
const NO_CSI = 'it is for CSI plugins. For shared storage, mount NFS or CIFS with --opt';

export function register(volume: Command, context: Context): void {
  const createCommand = volume
    .command('create')
    .description('Create a volume')
    .argument('[volume]', 'volume name (default: generated)')
    .option('-d, --driver <driver>', 'volume driver', 'local')
    .option('--label <key=value>', 'set a label', collect, [])
    .option('--name <name>', 'volume name; deprecated alternative to the argument')
    .option('-o, --opt <key=value>', 'set a driver option', collect, [])
    .action((name: string | undefined, flags: CreateFlags) => create(context, name, flags));
  addPolicyOptions(createCommand);
  for (const name of CSI_FLAGS.split(' ')) refuseFlag(createCommand, `--${name} <value>`, NO_CSI);
  volume
    .command('ls')
    .alias('list')
    .description('List volumes')
    .option('--cluster', 'list the volumes and bind sources of all nodes, with owners and sizes')
    .option(
      '-f, --filter <key=value>',
      'filter by name, label, driver or dangling; with --cluster, by name, node or service',
      collect,
      [],
    )
    .option(...LIST_FORMAT)
    .option('-q, --quiet', 'print names only')
    .action((flags) => (flags.cluster ? listClusterVolumes : list)(context, flags));
  addInspect(volume, context, {
    kind: 'volume',
    fetch: (name, flags) => (flags['cluster'] ? inspectCopies : inspect)(context, name),
    missing: (name) => `Error response from daemon: get ${name}: no such volume`,
  }).option('--cluster', 'show the copies of a volume or bind source on all nodes');
  volume
    .command('rm')
    .alias('remove')
    .description('Remove volumes')
    .argument('<volume...>', 'NAME or, on a manager, NODE/NAME')
    .option('-f, --force', 'do not fail if the volume does not exist, or no manager is reachable')
    .action((names: string[], flags: { force?: boolean }) =>
      forEachName(context, names, async (name) => {
        const api = name.includes('/') ? await context.api.ofCluster() : context.api;
        await api.delete(volumePath(name), { force: flags.force ? 1 : undefined });
        print(context, name);
      }),
    );
  addVolumePrune(volume, context);
}

function addVolumePrune(volume: Command, context: Context): void {
  addPrune(volume, context, {
    path: '/volumes/prune',
    description: 'Remove unused volumes, except the data of services and stacks',
    all: 'remove all unused volumes, not only anonymous ones',
    warning: ({ all }) =>
      `This will remove ${all ? 'all' : 'anonymous'} local volumes not used by at least one container.`,
    filters: ({ all }) => (all ? ['all=true'] : []),
    report: (answer: { VolumesDeleted: readonly string[] | null; SpaceReclaimed: number }) => {
      const names = answer.VolumesDeleted ?? [];
      return [
        ...(names.length > 0 ? ['Deleted Volumes:', ...names, ''] : []),
        reclaimed(answer.SpaceReclaimed),
      ];
    },
  });
}

async function create(
  context: Context,
  name: string | undefined,
  flags: CreateFlags,
): Promise<void> {
  if (name && flags.name) {
    throw new CliError(
      'conflicting options: cannot specify a volume-name through both --name and as a positional arg',
    );
  }
  const policies = policyLabels(flags);
  const hasPolicies = Object.keys(policies).length > 0;
  if (hasPolicies) {
    if (!(name ?? flags.name) || flags.opt.length > 0)
      throw new CliError('a standby or backup policy requires a named volume without --opt');
    (await import('../../../common/data/backups/policy.ts')).parsePolicyLabels(policies);
  }
  const { Name } = await context.api.post<VolumeObject>('/volumes/create', {
    body: {
      Name: name ?? flags.name ?? '',
      Driver: flags.driver,
      DriverOpts: toMap(flags.opt),
      Labels: toMap(flags.label),
    },
  });
  if (hasPolicies) {
    await updatePolicies(context, { Volume: Name, Labels: policies, Remove: [] }).catch((error) => {
      const remedy = `Volume ${Name} exists, but its policy was not set: run "swarmctl volume update" on a manager.`;
      throw new CliError(`${errorMessage(error)}\n${remedy}`);
    });
  }
  print(context, Name);
}

async function list(
  context: Context,
  flags: { filter: string[]; format?: string; quiet?: boolean },
): Promise<void> {
  const { Volumes, ProtectedElsewhere = [] } = await context.api.get<VolumeList>(
    '/volumes',
    filtersQuery(flags.filter),
  );
  const volumes = [...(Volumes ?? [])].sort((a, b) => naturalCompare(a.Name, b.Name));
  const hidden = !volumes.some(({ Status }) => Status?.DataID);
  const columns = [
    ...COLUMNS,
    ...STATUS_COLUMNS.map((column) => ({ ...column, hidden })),
    ...protectionColumns(volumes, ({ Status }) => Status?.Protection),
  ];
  printList(context, volumes, columns, flags, ({ Name }) => Name);
  if (!flags.quiet && !flags.format && flags.filter.length === 0)
    noteOtherNodes(context, ProtectedElsewhere);
}

/** This node's volume or else, on a manager, another node's. */
async function inspect({ api }: Context, name: string): Promise<VolumeObject> {
  try {
    return await api.get(volumePath(name));
  } catch (missing) {
    if (!(missing instanceof ApiError) || missing.status !== 404) throw missing;
    try {
      const cluster = await api.ofCluster();
      if (cluster.host !== api.host) return await cluster.get(volumePath(name));
    } catch (error) {
      // An ambiguous name is worth reporting. A daemon without the cluster API is not.
      if (error instanceof ApiError && error.status === 409) throw error;
    }
    throw missing;
  }
}

function volumePath(name: string): string {
  return `/volumes/${encodeURIComponent(name)}`;
}
