import type { Command } from 'commander';
import type { CachesPruned, NodePruned } from '../../../common/api/data/storage.ts';
import { humanSize } from '../../../common/formats/units.ts';
import { CliError } from '../../base/cli-error.ts';
import { type ApiClient, ApiError, filtersQuery, isNotFound } from '../../client/client.ts';
import { collect } from '../../options/parse.ts';
import {
  confirmPrune,
  type PruneFlags,
  pruneCommand,
  reclaimed,
  titled,
} from '../../options/prune.ts';
import { type Context, print } from '../../output/context.ts';
import { describeRemoved, type Removed } from '../image/image.ts';

interface Flags extends PruneFlags {
  readonly volumes?: boolean;
  readonly node: readonly string[];
}

interface Step {
  readonly path: string;
  readonly filters?: readonly string[];
  /** For the prompt. */
  readonly removes: string;
}

/** The response of any prune route. */
interface Pruned extends Partial<CachesPruned> {
  readonly ContainersDeleted?: readonly string[] | null;
  readonly NetworksDeleted?: readonly string[] | null;
  readonly VolumesDeleted?: readonly string[] | null;
  readonly ImagesDeleted?: readonly Removed[] | null;
  readonly Nodes?: readonly NodePruned[];
  /** Set by the client for a failed request. */
  readonly Error?: string;
}

const CACHES = '/caches/prune';

export function register(system: Command, context: Context): void {
  pruneCommand(system, {
    description: 'Remove unused data of this node, or with --cluster of all nodes',
    all: 'remove all unused images, not only dangling ones',
  })
    .option('--volumes', 'also remove unused anonymous volumes')
    .option('--node <node>', 'prune this node of the cluster instead', collect, [])
    .action((flags: Flags) => prune(context, flags));
}

async function prune(context: Context, flags: Flags): Promise<void> {
  checkFilters(flags);
  const steps = stepsOf(flags);
  const text = warning(flags, steps, await context.api.isCluster());
  if (!(await confirmPrune(context, flags, text))) return;
  const api = flags.node.length > 0 ? await context.api.ofCluster() : context.api;
  const filters = [...flags.filter, ...flags.node.map((node) => `node=${node}`)];
  const results: Pruned[] = [];
  for (const step of steps) {
    const result = await run(api, step, filters);
    for (const line of deletions(result)) print(context, line);
    results.push(result);
  }
  summarize(context, results);
}

/** Other filters would change a step's meaning behind the prompt, or fail it halfway. */
function checkFilters({ filter, volumes }: Flags): void {
  for (const [key = ''] of filter.map((one) => one.split('='))) {
    if (!['label', 'label!', 'until'].includes(key))
      throw new CliError(`invalid filter '${key}': use label, label! or until`);
    if (key === 'until' && volumes)
      throw new CliError('The "until" filter is not supported with "--volumes"');
  }
}

function stepsOf({ all, filter, volumes }: Flags): Step[] {
  const anonymous = 'all anonymous volumes not used by at least one container';
  return [
    {
      path: '/containers/prune',
      // A removed task's log is kept only while the disk has space to spare.
      filters: ['label!=com.docker.swarm.task.id'],
      removes: 'all stopped containers, except the task history of services',
    },
    {
      path: '/networks/prune',
      removes: 'all networks not used by at least one container or service',
    },
    ...(volumes ? [{ path: '/volumes/prune', removes: anonymous }] : []),
    {
      path: '/images/prune',
      filters: [`dangling=${!all}`],
      removes: all
        ? 'all images that no container or service needs, even loaded or built ones that no registry has'
        : 'all dangling images',
    },
    { path: '/build/prune', removes: 'all build cache' },
    {
      path: CACHES,
      removes:
        filter.length > 0
          ? ''
          : 'unneeded images of past deploys, idle volume snapshots and the backup cache',
    },
  ];
}

function warning({ filter, node }: Flags, steps: readonly Step[], isCluster: boolean): string {
  const nodes = node.join(', ') || (isCluster ? 'all nodes' : '');
  const list = (items: readonly string[]): string[] =>
    items.filter(Boolean).map((item) => `  - ${item}`);
  return [
    `This will remove${nodes && `, on ${nodes}`}:`,
    ...list(steps.map(({ removes }) => removes)),
    ...(filter.length > 0
      ? ['', '  Items to be pruned will be filtered with:', ...list(filter)]
      : []),
    '',
  ].join('\n');
}

/** A step that fails, as on a full disk or without a leader, must not keep the others from freeing space. */
async function run(api: ApiClient, step: Step, filters: readonly string[]): Promise<Pruned> {
  const query = filtersQuery([...(step.filters ?? []), ...filters]);
  try {
    return await api.post<Pruned>(step.path, { query });
  } catch (error) {
    // Releases before 0.5.0 lack the route.
    if (step.path === CACHES && isNotFound(error)) return {};
    if (error instanceof ApiError && error.status > 404) return { Error: error.message };
    throw error;
  }
}

function deletions(result: Pruned): string[] {
  return [
    ...titled('Deleted Containers:', result.ContainersDeleted ?? []),
    ...titled('Deleted Networks:', result.NetworksDeleted ?? []),
    ...titled('Deleted Volumes:', result.VolumesDeleted ?? []),
    ...titled('Deleted Images:', (result.ImagesDeleted ?? []).map(describeRemoved)),
  ];
}

function summarize(context: Context, results: readonly Pruned[]): void {
  const ofNodes = results.flatMap(({ Nodes = [] }) => Nodes);
  const nodeLines = [...new Set(ofNodes.map(({ Name }) => Name))].map((name) => {
    const own = ofNodes.filter(({ Name }) => Name === name);
    return `${name}: ${humanSize(spaceOf(own))}${own.some((one) => one.Error) ? ' (failed)' : ''}`;
  });
  for (const line of titled('Nodes:', nodeLines)) print(context, line);
  print(context, reclaimed(spaceOf(results)));
  const kept = results.at(-1)?.KeptCopiesSize;
  if (kept)
    print(
      context,
      `Kept copies of volumes still take ${humanSize(kept)}: see "swarmctl volume kept".`,
    );
  const errors = new Set([...results, ...ofNodes].flatMap((one) => one.Error ?? []));
  if (errors.size > 0) throw new CliError(`not everything was pruned: ${[...errors].join('; ')}`);
}

function spaceOf(results: readonly { readonly SpaceReclaimed?: number }[]): number {
  return results.reduce((sum, { SpaceReclaimed = 0 }) => sum + SpaceReclaimed, 0);
}
