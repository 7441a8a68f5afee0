import type { FastifyInstance } from 'fastify';
import {
  type ClusterRouteComponents,
  contentOf,
  markUnreachable,
} from '../../node-rpc/call-route.ts';
import { ClusterCall, type NodeRequest, type NodeResponses } from '../../node-rpc/cluster-call.ts';
import type { ClusterNode } from '../../node-rpc/nodes.ts';
import { withQuery } from '../../node-rpc/paths.ts';
import { candidatesOf } from '../candidates.ts';
import { type ContainerSummary, summaryInCluster } from '../merge/containers.ts';
import { clusterInfo } from '../merge/info.ts';

/** Routes that run on all nodes, and whose responses are merged by `joined`. */
const JOINED = [
  ['GET', '/system/df'],
  ['POST', '/containers/prune'],
  ['POST', '/volumes/prune'],
  ['POST', '/networks/prune'],
  ['POST', '/build/prune'],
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
        const nodeRequest = { method, path: withQuery(request, path), isSlow: true };
        const ofSwarm = swarmNetworkNames(call);
        const { answers, unreachable } = await (path === '/networks/prune'
          ? askOwnFirst(call, nodeRequest)
          : call.askAll(nodeRequest));
        markUnreachable(reply, unreachable);
        return joined(
          answers.map((answer) => named(contentOf<Usage>(answer), answer.node, ofSwarm)),
        );
      },
    });
  }
}

/** Every manager would prune the swarm's networks, but only this one has the audit record. */
async function askOwnFirst(call: ClusterCall, request: NodeRequest): Promise<NodeResponses> {
  const own = await call.askAll(request, [call.own]);
  const others = await call.askAll(
    request,
    call.nodes.filter((node) => node !== call.own),
  );
  return {
    answers: [...own.answers, ...others.answers],
    unreachable: [...own.unreachable, ...others.unreachable],
  };
}

function swarmNetworkNames({ manager }: ClusterCall): ReadonlySet<string> {
  const networks = manager.readLocal((tx) => [...tx.all('network')]);
  return new Set(networks.map(({ spec }) => spec?.annotations?.name ?? ''));
}

/** The fields of those responses that contain names. */
interface Usage {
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
  const { Containers, NetworksDeleted, Volumes, VolumesDeleted } = usage;
  const inCluster = (name: string) => `${node.name}/${name}`;
  return {
    ...usage,
    ...(Containers && { Containers: Containers.map((one) => summaryInCluster(one, node)) }),
    ...(Volumes && { Volumes: Volumes.map((one) => ({ ...one, Name: inCluster(one.Name) })) }),
    ...(NetworksDeleted && {
      NetworksDeleted: NetworksDeleted.map((name) => (ofSwarm.has(name) ? name : inCluster(name))),
    }),
    ...(VolumesDeleted && { VolumesDeleted: VolumesDeleted.map(inCluster) }),
  };
}

/** Merges objects of the same shape: concatenates arrays and adds numbers. */
export function joined(objects: readonly Readonly<Record<string, unknown>>[]) {
  const all: Record<string, unknown> = {};
  for (const [key, value] of objects.flatMap(Object.entries)) {
    const before = all[key];
    if (Array.isArray(value)) all[key] = [...(Array.isArray(before) ? before : []), ...value];
    else if (typeof value === 'number') all[key] = Number(before ?? 0) + value;
    else all[key] = before ?? value;
  }
  return all;
}
