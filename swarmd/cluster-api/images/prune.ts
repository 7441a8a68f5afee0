import { contentOf } from '../../node-rpc/call-route.ts';
import type { ClusterCall, NodeResponses } from '../../node-rpc/cluster-call.ts';
import { serviceImages } from './service-images.ts';

/** What POST /images/prune of a node answers. */
interface Pruned {
  readonly ImagesDeleted: readonly object[] | null;
  readonly SpaceReclaimed: number;
}

/** The same for all nodes, and for each: what it has got back, or why not. */
interface PrunedInCluster extends Pruned {
  readonly Nodes: readonly {
    readonly Name: string;
    readonly SpaceReclaimed?: number;
    readonly Error?: string;
  }[];
}

/** Removes unused images on all nodes, but none that a service may need: a task can come to any node. */
export async function pruneImages(call: ClusterCall, path: string): Promise<PrunedInCluster> {
  const Keep = call.manager.readLocal(serviceImages).flatMap(({ names }) => names);
  const question = { method: 'POST', path, body: { Keep: [...new Set(Keep)] }, isSlow: true };
  return prunedInCluster(await call.askAll(question));
}

function prunedInCluster({ answers, away }: NodeResponses): PrunedInCluster {
  const pruned = answers.map((answer) => ({ ...contentOf<Pruned>(answer), node: answer.node }));
  const removed = pruned.flatMap(({ ImagesDeleted }) => ImagesDeleted ?? []);
  return {
    ImagesDeleted: [...new Map(removed.map((one) => [JSON.stringify(one), one])).values()],
    SpaceReclaimed: pruned.reduce((sum, { SpaceReclaimed }) => sum + SpaceReclaimed, 0),
    Nodes: [
      ...pruned.map(({ node, SpaceReclaimed }) => ({ Name: node.name, SpaceReclaimed })),
      ...away.map(({ node, reason }) => ({ Name: node.name, Error: reason })),
    ],
  };
}
