import { isDeepStrictEqual } from 'node:util';
import { type Command, InvalidArgumentError } from 'commander';
import type { Info, NodeObject, NodeSpec, TlsInfo } from '../../common/api/docker/objects.ts';
import { capitalize, splitPair } from '../../common/base/text.ts';
import { CliError } from '../base/cli-error.ts';
import { filtersQuery } from '../client/client.ts';
import { collect, filterOption, parseAvailability, toMap } from '../options/parse.ts';
import { type Context, forEachName, print } from '../output/context.ts';
import { naturalCompare } from '../output/human.ts';
import { inspectAll } from '../output/inspect.ts';
import { type Column, LIST_FORMAT, printList } from '../output/list.ts';
import { printNode } from '../output/objects/node-pretty.ts';
import { printTasks } from '../output/objects/task-list.ts';
import { printVersionWarnings } from '../output/objects/version-warnings.ts';
import { type DrainFlags, drain } from './node-drain.ts';
import { confirmRemoval } from './node-removal.ts';

interface NodeRow {
  readonly node: NodeObject;
  /** What every node is to have. */
  readonly wantedTls: TlsInfo | undefined;
  readonly self: boolean;
}

const COLUMNS: readonly Column<NodeRow>[] = [
  {
    key: 'ID',
    header: 'ID',
    value: ({ node }) => node.ID,
    cell: ({ node, self }) => (self ? `${node.ID} *` : node.ID),
  },
  { key: 'Hostname', header: 'HOSTNAME', value: ({ node }) => hostname(node) },
  { key: 'Status', header: 'STATUS', value: ({ node }) => capitalize(node.Status.State) },
  {
    key: 'Availability',
    header: 'AVAILABILITY',
    value: ({ node }) => (node.Drain ? 'Draining' : capitalize(node.Spec.Availability)),
  },
  { key: 'ManagerStatus', header: 'MANAGER STATUS', value: ({ node }) => managerStatus(node) },
  {
    key: 'EngineVersion',
    header: 'ENGINE VERSION',
    value: ({ node }) => node.Description.Engine.EngineVersion ?? '',
  },
  {
    key: 'FeatureLevel',
    header: 'FEATURE LEVEL',
    value: ({ node }) => String(node.Description.Engine.FeatureLevel ?? ''),
    hidden: true,
  },
  { key: 'TLSStatus', header: 'TLS STATUS', value: tlsStatus, hidden: true },
  { key: 'Self', header: 'SELF', value: ({ self }) => String(self), hidden: true },
];

export function register(program: Command, context: Context): void {
  const node = program.command('node').description('Manage the nodes of the swarm');
  node
    .command('ls')
    .alias('list')
    .description('List nodes')
    .option(...filterOption('id, label, membership, name, node.label or role'))
    .option(...LIST_FORMAT)
    .option('-q, --quiet', 'print IDs only')
    .action((flags) => list(context, flags));
  node
    .command('inspect')
    .description('Show details of nodes')
    .argument('<node...>', 'node name or ID, or "self" for this node')
    .option('-f, --format <template>', 'output format: a Go template or "json"')
    .option('--pretty', 'print a human-readable summary')
    .action((names: string[], flags) => inspect(context, names, flags));
  node
    .command('ps')
    .description('List tasks on nodes')
    .argument('[node...]', 'node name or ID (default: this node)')
    .option(...filterOption('id, label, name or desired-state'))
    .option(...LIST_FORMAT)
    .option('--no-resolve', 'print IDs instead of names')
    .option('--no-trunc', 'do not truncate IDs and errors')
    .option('-q, --quiet', 'print IDs only')
    .action((names: string[], flags) => ps(context, names, flags));
  node
    .command('update')
    .description('Update a node')
    .argument('<node>')
    .option(
      '--availability <state>',
      'scheduling availability: active, pause or drain',
      parseAvailability,
    )
    .option('--label-add <key=value>', 'add or update a label', collect, [])
    .option('--label-rm <key>', 'remove a label', collect, [])
    .option('--role <role>', 'node role: worker or manager', parseRole)
    .action((name: string, flags) => update(context, name, flags));
  node
    .command('drain')
    .description('Move all tasks off a node, starting replacements first where possible')
    .argument('<node>', 'node name or ID, or "self" for this node')
    .option('--dry-run', 'show what would move and what would block, and change nothing')
    .option('--move-volumes', 'also move the local volumes of services to other nodes')
    .option('--wait', 'wait until the node is drained; exit 1 if the drain is blocked')
    .action(async (name: string, flags: DrainFlags) =>
      drain(context, { node: name, ref: await resolveSelf(context, name) }, flags),
    );
  addRoleCommand(node, context, 'promote', 'manager');
  addRoleCommand(node, context, 'demote', 'worker');
  node
    .command('rm')
    .alias('remove')
    .description('Remove nodes from the swarm')
    .argument('<node...>')
    .option('-f, --force', 'remove the node even if it is not down, and ask no question')
    .action((names: string[], flags) =>
      forEachName(context, names, async (name) => {
        await confirmRemoval(context, `/nodes/${name}/removal`, flags);
        await context.api.delete(`/nodes/${name}`, flags.force ? { force: 1 } : {});
        print(context, name);
      }),
    );
}

async function list(
  context: Context,
  flags: { filter: string[]; format?: string; quiet?: boolean },
) {
  const nodes = await context.api.get<NodeObject[]>('/nodes', filtersQuery(flags.filter));
  const info = await context.api.get<Info>('/info');
  const rows = nodes
    .map((node) => ({
      node,
      self: node.ID === info.Swarm.NodeID,
      wantedTls: info.Swarm.Cluster?.TLSInfo,
    }))
    .sort((a, b) => naturalCompare(hostname(a.node), hostname(b.node)));
  printList(context, rows, COLUMNS, flags, ({ node }) => node.ID);
  printVersionWarnings(context, info);
}

const hostname = ({ Description }: NodeObject) => Description.Hostname ?? '';

async function inspect(
  context: Context,
  names: readonly string[],
  flags: { format?: string; pretty?: boolean },
): Promise<void> {
  if (flags.pretty && flags.format)
    throw new CliError('--format is incompatible with human friendly format');
  const fetch = async (name: string) => fetchNode(context, name);
  if (flags.pretty) {
    for (const name of names) printNode(context, await fetch(name));
    return;
  }
  await inspectAll(context, names, flags.format, fetch, (name) => `Error: no such node: ${name}`);
}

async function ps(
  context: Context,
  names: readonly string[],
  flags: { filter: string[]; format?: string; resolve: boolean; trunc: boolean; quiet?: boolean },
): Promise<void> {
  const wanted = names.length > 0 ? names : ['self'];
  const nodes: NodeObject[] = [];
  for (const name of wanted) {
    nodes.push(await fetchNode(context, name));
  }
  const filters = [...flags.filter, ...nodes.map((node) => `node=${node.ID}`)];
  await printTasks(context, filters, flags);
}

async function update(
  context: Context,
  name: string,
  flags: { availability?: string; labelAdd: string[]; labelRm: string[]; role?: string },
): Promise<void> {
  const node = await fetchNode(context, name);
  const labels = { ...node.Spec.Labels, ...toMap(flags.labelAdd) };
  for (const key of flags.labelRm.map((label) => splitPair(label)[0])) {
    if (!(key in labels)) throw new CliError(`key ${key} doesn't exist in node's labels`);
    delete labels[key];
  }
  await post(context, node, {
    ...node.Spec,
    Labels: labels,
    ...(flags.availability ? { Availability: flags.availability } : {}),
    ...(flags.role ? { Role: flags.role } : {}),
  });
  print(context, name);
}

function addRoleCommand(
  parent: Command,
  context: Context,
  verb: 'promote' | 'demote',
  role: string,
) {
  parent
    .command(verb)
    .description(verb === 'promote' ? 'Promote workers to managers' : 'Demote managers to workers')
    .argument('<node...>')
    .action((names: string[]) =>
      forEachName(context, names, async (name) => {
        const node = await fetchNode(context, name);
        if (node.Spec.Role === role) {
          print(context, `Node ${node.ID} is already a ${role}.`);
          return;
        }
        await post(context, node, { ...node.Spec, Role: role });
        const done =
          verb === 'promote'
            ? `Node ${name} promoted to a manager in the swarm.`
            : `Manager ${name} demoted in the swarm.`;
        print(context, done);
      }),
    );
}

async function post(context: Context, node: NodeObject, spec: NodeSpec): Promise<void> {
  await context.api.post(`/nodes/${node.ID}/update`, {
    query: { version: node.Version.Index },
    body: spec,
  });
}

async function fetchNode(context: Context, name: string): Promise<NodeObject> {
  return context.api.get(`/nodes/${await resolveSelf(context, name)}`);
}

async function resolveSelf(context: Context, name: string): Promise<string> {
  if (name !== 'self') return encodeURIComponent(name);
  const info = await context.api.get<Info>('/info');
  if (info.Swarm.NodeID) return info.Swarm.NodeID;
  throw new CliError('node ID not found in /info: is this node part of a swarm?');
}

/** Of the certificate and the roots that a node has, beside those that it is to have. */
function tlsStatus({ node, wantedTls }: NodeRow): string {
  const found = node.Description.TLSInfo;
  if (!wantedTls?.TrustRoot || !found?.TrustRoot) return 'Unknown';
  return isDeepStrictEqual(found, wantedTls) ? 'Ready' : 'Needs Rotation';
}

function managerStatus({ ManagerStatus }: NodeObject): string {
  if (!ManagerStatus) return '';
  return ManagerStatus.Leader ? 'Leader' : capitalize(ManagerStatus.Reachability);
}

function parseRole(value: string): string {
  if (value === 'worker' || value === 'manager') return value;
  throw new InvalidArgumentError(`"${value}" is not worker or manager.`);
}
