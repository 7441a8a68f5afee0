import { parseIpPort } from '../../common/net/ip-port.ts';
import { isPeerId } from '../../common/system/crypto/gossip-identity.ts';
import type { GossipPeer } from '../../proto/gen/swarm/dispatcher.ts';

/**
 * Those of the managers' list that can be spoken to. Managers refuse the others when they register; if
 * one is in the list all the same it must not cost the rest. The peers in `known` are not validated again.
 */
export function usablePeers(
  peers: readonly GossipPeer[],
  known: ReadonlyMap<string, GossipPeer>,
  refuse: (nodeId: string, reason: string) => void,
): GossipPeer[] {
  const owners = new Map<string, string>();
  return peers.filter(({ addr, nodeId, peerId }) => {
    if (peerId === '') return false;
    const owner = owners.get(peerId);
    const before = known.get(nodeId);
    if (owner !== undefined) refuse(nodeId, `its gossip identity belongs to node ${owner}`);
    else if (before?.peerId === peerId && before.addr === addr) owners.set(peerId, nodeId);
    else if (!isPeerId(peerId)) refuse(nodeId, 'its gossip identity is invalid');
    else if (!parseIpPort(addr)) refuse(nodeId, 'its gossip address is invalid');
    else owners.set(peerId, nodeId);
    return owners.get(peerId) === nodeId;
  });
}
