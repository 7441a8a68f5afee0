import { contentOf } from '../../node-rpc/call-route.ts';
import type { ClusterCall } from '../../node-rpc/cluster-call.ts';
import type { NodeFacts } from '../../node-rpc/facts.ts';
import { FACTS_PATH } from '../../node-rpc/server.ts';
import type { Candidate } from './placement.ts';

/** All nodes, with what those tell that answer. */
export async function candidatesOf(call: ClusterCall): Promise<Candidate[]> {
  const { answers, away } = await call.askAll({ path: FACTS_PATH });
  return call.nodes.map((node) => {
    const answer = answers.find((one) => one.node === node);
    return {
      node,
      facts: answer && contentOf<NodeFacts>(answer),
      error: away.find((one) => one.node === node)?.reason,
    };
  });
}
