import type { FastifyRequest } from 'fastify';
import type { NodePruned } from '../../../common/api/data/storage.ts';
import { contentOf } from '../../node-rpc/call-route.ts';
import type { ClusterCall, NodeResponses } from '../../node-rpc/cluster-call.ts';
import { askSelected } from '../selected-nodes.ts';
import { serviceImages } from './service-images.ts';

/** A node's response to POST /images/prune. */
interface Pruned {
  readonly ImagesDeleted: readonly object[] | null;
  readonly SpaceReclaimed: number;
}

/** The totals, and each node's reclaimed space or error. */
interface PrunedInCluster extends Pruned {
  readonly Nodes: readonly NodePruned[];
}

/** Removes unused images on all nodes, but keeps service images: a task may be scheduled on any node. */
export async function pruneImages(
  call: ClusterCall,
  request: FastifyRequest,
): Promise<PrunedInCluster> {
  const Keep = call.manager.readLocal(serviceImages).flatMap(({ names }) => names);
  const body = { Keep: [...new Set(Keep)] };
  return prunedInCluster(await askSelected(call, request, { path: '/images/prune', body }));
}

function prunedInCluster({ answers, unreachable }: NodeResponses): PrunedInCluster {
  const pruned = answers.map((answer) => ({ ...contentOf<Pruned>(answer), node: answer.node }));
  const removed = pruned.flatMap(({ ImagesDeleted }) => ImagesDeleted ?? []);
  return {
    ImagesDeleted: [...new Map(removed.map((one) => [JSON.stringify(one), one])).values()],
    SpaceReclaimed: pruned.reduce((sum, { SpaceReclaimed }) => sum + SpaceReclaimed, 0),
    Nodes: [
      ...pruned.map(({ node, SpaceReclaimed }) => ({ Name: node.name, SpaceReclaimed })),
      ...unreachable.map(({ node, reason }) => ({ Name: node.name, Error: reason })),
    ],
  };
}
