import type { Node } from '../../../proto/gen/swarm/objects.ts';
import { NodeState } from '../../../proto/gen/swarm/types.ts';
import type { ReadTx } from '../../store/types.ts';

/** A sample of the ready nodes that a ready node cannot reach over the overlay. */
export function unreachablePeersOf(tx: ReadTx, node: Node | undefined): Node[] {
  if (!node?.unreachablePeers || !isReady(node)) return [];
  return node.unreachablePeers.ids.flatMap((id) => tx.get('node', id) ?? []).filter(isReady);
}

function isReady({ status }: Node): boolean {
  return status?.state === NodeState.READY;
}
