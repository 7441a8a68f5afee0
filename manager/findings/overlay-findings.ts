import type { Finding } from '../../common/findings.ts';
import type { Node } from '../../proto/gen/swarm/objects.ts';
import { unreachablePeersOf } from '../model/unreachable-peers.ts';
import type { ReadTx } from '../store/types.ts';
import { listOf, nodeRef } from './describe.ts';

export function overlayAdvice(tx: ReadTx): string {
  const [cluster] = tx.all('cluster');
  return `Allow ${cluster?.vxlanUdpPort}/udp between the nodes, also in the provider's firewall. "swarmctl network doctor" shows where packets are dropped.`;
}

export function overlayFinding(tx: ReadTx, node: Node): Finding | undefined {
  const peers = unreachablePeersOf(tx, node);
  // Both ends of a broken path report it. The end with more broken paths is the cause.
  if (peers.every((peer) => unreachablePeersOf(tx, peer).length > peers.length)) return undefined;
  return {
    kind: 'overlay-unreachable',
    severity: 'error',
    object: nodeRef(node),
    summary: `overlay traffic to or from ${listOf(peers, (peer) => nodeRef(peer).name)} is dropped`,
    details: [],
    advice: overlayAdvice(tx),
  };
}
