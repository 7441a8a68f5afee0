import {
  type GossipPeer,
  PeerListUpdate,
  type SessionMessage,
} from '../../../proto/gen/swarm/dispatcher.ts';

const NO_DIGEST = Buffer.alloc(0);

/** The list of gossip peers, kept across sessions so that the leader sends only its changes. */
export class KnownPeers {
  #peers: readonly GossipPeer[] = [];
  #digest: Buffer = NO_DIGEST;

  /** Tells the leader which list this node has; empty if that is unknown. */
  get digest(): Buffer {
    return this.#digest;
  }

  /**
   * Returns the list, sorted by node id: the same array if nothing changed. Throws for an update to
   * another list; the next session then gets the whole one.
   */
  apply(message: Pick<SessionMessage, 'gossipPeers' | 'peerListUpdate'>): readonly GossipPeer[] {
    const known = this.#digest;
    this.#digest = NO_DIGEST;
    if (!message.peerListUpdate) {
      this.#peers = message.gossipPeers;
      return this.#peers;
    }
    const { base, digest, changed, removed } = PeerListUpdate.decode(message.peerListUpdate);
    if (base.length === 0) this.#peers = changed;
    else if (!base.equals(known)) throw new Error('the peer list update is out of sequence');
    else if (!base.equals(digest)) this.#peers = merge(this.#peers, changed, new Set(removed));
    this.#digest = Buffer.from(digest);
    return this.#peers;
  }
}

/** Both lists are sorted by node id, and so is the result. */
function merge(
  known: readonly GossipPeer[],
  changed: readonly GossipPeer[],
  removed: ReadonlySet<string>,
): GossipPeer[] {
  const merged: GossipPeer[] = [];
  let at = 0;
  for (const peer of known) {
    for (let next = changed[at]; next && next.nodeId <= peer.nodeId; next = changed[++at])
      merged.push(next);
    if (merged.at(-1)?.nodeId !== peer.nodeId && !removed.has(peer.nodeId)) merged.push(peer);
  }
  return merged.concat(changed.slice(at));
}
