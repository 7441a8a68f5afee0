import type { FastifyInstance } from 'fastify';
import type { NodePruned, NodeStorage, StorageUsage } from '../../../common/api/data/storage.ts';
import {
  type ClusterRouteComponents,
  contentOf,
  markUnreachable,
} from '../../node-rpc/call-route.ts';
import { ClusterCall } from '../../node-rpc/cluster-call.ts';
import type { ClusterNode } from '../../node-rpc/nodes.ts';
import { candidatesOf } from '../candidates.ts';
import { type ContainerSummary, summaryInCluster } from '../merge/containers.ts';
import { clusterInfo } from '../merge/info.ts';
import { askSelected } from '../selected-nodes.ts';

/** Routes that run on all nodes, and whose responses are merged by `joined`. */
const JOINED = [
  ['GET', '/system/df'],
  ['POST', '/containers/prune'],
  ['POST', '/volumes/prune'],
  ['POST', '/networks/prune'],
  ['POST', '/build/prune'],
  ['POST', '/caches/prune'],
] as const;

export function systemRoutes(app: FastifyInstance, components: ClusterRouteComponents): void {
  app.get('/info', async (request) => {
    const call = new ClusterCall(components, request);
    const [info, candidates] = await Promise.all([
      call.ask(call.own, { path: '/info' }),
      candidatesOf(call),
    ]);
    return { ...contentOf<object>(info), ...clusterInfo(candidates) };
  });

  for (const [method, path] of JOINED) {
    app.route({
      method,
      url: path,
      async handler(request, reply) {
        const call = new ClusterCall(components, request);
        const ofSwarm = swarmNetworkNames(call);
        // Every manager would prune the swarm's networks, but only this one has the audit record.
        const isOwnFirst = path === '/networks/prune';
        const { answers, unreachable } = await askSelected(call, request, { path, isOwnFirst });
        markUnreachable(reply, unreachable);
        const results = answers
          // A node before 0.5.0 lacks that route.
          .filter(({ status }) => path !== '/caches/prune' || status !== 404)
          .map((answer) => ({ node: answer.node, usage: contentOf<Usage>(answer) }));
        return {
          ...joined(results.map(({ node, usage }) => named(usage, node, ofSwarm))),
          Nodes: [
            ...results.map(({ node, usage }) => nodeResult(node, usage)),
            ...unreachable.map(({ node, reason }) => ({ Name: node.name, Error: reason })),
          ],
        };
      },
    });
  }
}

function nodeResult(
  { name }: ClusterNode,
  { Disk, SpaceReclaimed, Storage }: Usage,
): NodePruned & NodeStorage {
  return {
    Name: name,
    ...(Disk && Storage && { Disk, Storage }),
    ...(SpaceReclaimed !== undefined && { SpaceReclaimed }),
  };
}

function swarmNetworkNames({ manager }: ClusterCall): ReadonlySet<string> {
  const networks = manager.readLocal((tx) => [...tx.all('network')]);
  return new Set(networks.map(({ spec }) => spec?.annotations?.name ?? ''));
}

/** The fields of those responses that contain names, or are reported by node. */
interface Usage extends Partial<StorageUsage> {
  readonly SpaceReclaimed?: number;
  readonly Containers?: readonly ContainerSummary[] | null;
  readonly Volumes?: readonly { readonly Name: string }[] | null;
  readonly NetworksDeleted?: readonly string[] | null;
  readonly VolumesDeleted?: readonly string[] | null;
}

/** Qualifies the names as the cluster's lists do. */
function named(
  usage: Usage,
  node: ClusterNode,
  ofSwarm: ReadonlySet<string>,
): Record<string, unknown> {
  const { Containers, NetworksDeleted, Storage, Volumes, VolumesDeleted } = usage;
  const inCluster = (name: string) => `${node.name}/${name}`;
  return {
    ...usage,
    ...(Containers && { Containers: Containers.map((one) => summaryInCluster(one, node)) }),
    ...(Volumes && { Volumes: Volumes.map((one) => ({ ...one, Name: inCluster(one.Name) })) }),
    ...(Storage && {
      Storage: Storage.map((one) => (one.Name ? { ...one, Name: inCluster(one.Name) } : one)),
    }),
    ...(NetworksDeleted && {
      NetworksDeleted: NetworksDeleted.map((name) => (ofSwarm.has(name) ? name : inCluster(name))),
    }),
    ...(VolumesDeleted && { VolumesDeleted: VolumesDeleted.map(inCluster) }),
  };
}

/** Merges objects of the same shape: concatenates arrays and adds numbers. */
export function joined(
  objects: readonly Readonly<Record<string, unknown>>[],
): Record<string, unknown> {
  const all: Record<string, unknown> = {};
  for (const [key, value] of objects.flatMap(Object.entries)) {
    const before = all[key];
    if (Array.isArray(value)) all[key] = [...(Array.isArray(before) ? before : []), ...value];
    else if (typeof value === 'number') all[key] = Number(before ?? 0) + value;
    else if (value && typeof value === 'object') all[key] = joined([before ?? {}, value]);
    else all[key] = before ?? value;
  }
  return all;
}
