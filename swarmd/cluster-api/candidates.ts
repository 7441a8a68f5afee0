import { contentOf } from '../node-rpc/call-route.ts';
import type { ClusterCall } from '../node-rpc/cluster-call.ts';
import type { ClusterNode } from '../node-rpc/nodes.ts';
import { FACTS_PATH } from '../node-rpc/protocol.ts';
import type { NodeFacts } from '../node-rpc/server/facts.ts';

export interface Candidate {
  readonly node: ClusterNode;
  /** Undefined if the node is unreachable. */
  readonly facts?: NodeFacts | undefined;
  /** Why `facts` is missing. */
  readonly error?: string | undefined;
  /** A requested volume of which the node has a stale copy. */
  readonly staleVolume?: string | undefined;
}

/** All nodes, with the facts of those that respond. */
export async function candidatesOf(call: ClusterCall): Promise<Candidate[]> {
  const { answers, unreachable } = await call.askAll({ path: FACTS_PATH });
  return call.nodes.map((node) => {
    const answer = answers.find((one) => one.node === node);
    return {
      node,
      facts: answer && contentOf<NodeFacts>(answer),
      error: unreachable.find((one) => one.node === node)?.reason,
    };
  });
}
