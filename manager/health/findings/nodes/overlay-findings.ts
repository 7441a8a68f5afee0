import type { Finding } from '../../../../common/api/health/findings.ts';
import { modeInEffect, sendsEncrypted } from '../../../../common/cluster/data-path.ts';
import type { Node } from '../../../../proto/gen/swarm/objects.ts';
import { NodeState } from '../../../../proto/gen/swarm/types.ts';
import { nodeName } from '../../../model/nodes/node-name.ts';
import { unreachablePeersOf } from '../../../model/nodes/unreachable-peers.ts';
import type { ReadTx } from '../../../store/types.ts';
import { listOf, nodeRef } from '../describe.ts';
import { portOf } from './data-path.ts';

export function overlayAdvice(tx: ReadTx): string {
  const [cluster] = tx.all('cluster');
  return `Allow ${cluster && portOf(cluster)}/udp between the nodes, also in the provider's firewall. "swarmctl network doctor" shows where packets are dropped.`;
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
    details: filterDetails(tx, [node, ...peers]),
    advice: overlayAdvice(tx),
  };
}

/** A node behind NAT sends from an address that its peers do not know as its own. */
function filterDetails(tx: ReadTx, nodes: readonly Node[]): string[] {
  const [cluster] = tx.all('cluster');
  const { isFiltered, encryption } = modeInEffect(cluster?.dataPath);
  const senders = [...new Set(nodes.flatMap(({ vxlanSenders }) => vxlanSenders?.ips ?? []))];
  if (!isFiltered || sendsEncrypted(encryption) || senders.length === 0) return [];
  return [
    `VXLAN from ${listOf(senders, String)} is dropped as a non-member's; if that is a node behind NAT, run "swarmctl swarm update --data-path-filter report"`,
  ];
}

/** Only for paths that the node cannot adapt to. */
export function mtuFinding(tx: ReadTx, node: Node): Finding | undefined {
  const paths = node.mtuBlackHoles?.paths.filter(({ nodeId }) => tx.get('node', nodeId)) ?? [];
  if (paths.length === 0 || node.status?.state !== NodeState.READY) return undefined;
  const mtu = Math.min(...paths.map((path) => path.mtu));
  const peers = listOf(paths, ({ nodeId }) => nodeName(tx, nodeId));
  return {
    kind: 'mtu-black-hole',
    severity: 'error',
    object: nodeRef(node),
    summary: `packets over ${mtu} bytes to or from ${peers} are dropped, so large transfers hang`,
    details: [
      'the node lowers a path MTU only down to 1280, and never on a route that it did not add',
    ],
    advice: `Repair the MTU of the path, or let ICMP "fragmentation needed" pass. Until then, set "mtu ${mtu}" on the routes between these nodes with "ip route", on both hosts.`,
  };
}
