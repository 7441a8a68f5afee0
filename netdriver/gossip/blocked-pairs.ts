import { parseIpPort } from '../../common/net/ip-port.ts';
import type { GossipPeer } from '../../proto/gen/swarm/dispatcher.ts';
import type { Announcement } from './tables/network-membership.ts';

const WARNINGS_MAX = 10;

/** The warnings of `info` about pairs of live nodes without direct gossip: all on a manager, else its own. */
export function blockedPairWarnings(
  selfId: string,
  livePeers: readonly GossipPeer[],
  announcements: readonly Announcement[],
): string[] {
  const peers = new Map(livePeers.map((peer) => [peer.nodeId, peer]));
  const isManager = peers.get(selfId)?.isManager;
  const warnings = new Set<string>();
  for (const { blocked, nodeId } of announcements) {
    for (const pair of blocked.map((other) => [nodeId, other].sort())) {
      const [a, b] = pair.map((id) => peers.get(id));
      if (a && b && a !== b && (isManager || pair.includes(selfId))) warnings.add(warning(a, b));
    }
  }
  const more = warnings.size - WARNINGS_MAX;
  const shown = [...warnings].sort().slice(0, WARNINGS_MAX);
  return more > 0 ? [...shown, `Gossip is blocked between ${more} more pairs of nodes.`] : shown;
}

function warning(a: GossipPeer, b: GossipPeer): string {
  const name = ({ addr, nodeId }: GossipPeer) => `${nodeId} (${parseIpPort(addr)?.ip})`;
  const ports = new Set([a, b].map(({ addr }) => `${parseIpPort(addr)?.port}/tcp`));
  return (
    `Gossip between the nodes ${name(a)} and ${name(b)} is blocked and uses a fallback path. ` +
    `Allow ${[...ports].join(' and ')} between them in both directions.`
  );
}
