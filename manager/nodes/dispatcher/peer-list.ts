import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { type GossipPeer, PeerListUpdate } from '../../../proto/gen/swarm/dispatcher.ts';

const NO_DIGEST = Buffer.alloc(0);

/**
 * One version of the list of gossip peers. Every session needs every change, so a session is sent only
 * the difference from the version that it has, and each difference is encoded once for all of them.
 */
export class PeerList {
  /** Sorted by node id. */
  readonly peers: readonly GossipPeer[];
  /** Depends on the content alone, so it stays valid with the next leader. */
  readonly digest: Buffer;
  readonly #byNodeId: ReadonlyMap<string, GossipPeer>;
  readonly #updates = new WeakMap<PeerList, Buffer>();
  #whole: Buffer | undefined;

  constructor(peers: readonly GossipPeer[]) {
    this.peers = peers;
    this.#byNodeId = new Map(peers.map((peer) => [peer.nodeId, peer]));
    const content = encode({ base: NO_DIGEST, digest: NO_DIGEST, removed: [] }, peers);
    this.digest = createHash('sha256').update(content).digest();
  }

  /** An encoded `PeerListUpdate` for a new session, whose agent has the list with `digest`. */
  updateFromDigest(digest: Buffer): Buffer {
    if (digest.equals(this.digest)) return this.updateFrom(this);
    this.#whole ??= encode({ base: NO_DIGEST, digest: this.digest, removed: [] }, this.peers);
    return this.#whole;
  }

  /** An encoded `PeerListUpdate`. `base` is this version or an earlier one. */
  updateFrom(base: PeerList): Buffer {
    const update = this.#updates.get(base) ?? this.#difference(base);
    this.#updates.set(base, update);
    return update;
  }

  #difference(base: PeerList): Buffer {
    const changed = this.peers.filter((peer) => base.#byNodeId.get(peer.nodeId) !== peer);
    const removed = [...base.#byNodeId.keys()].filter((nodeId) => !this.#byNodeId.has(nodeId));
    return encode({ base: base.digest, digest: this.digest, removed }, changed);
  }

  /** The version with `peers`: this one if they are equal. */
  with(peers: readonly GossipPeer[]): PeerList {
    const shared = peers.map((peer) => {
      const known = this.#byNodeId.get(peer.nodeId);
      return known && isDeepStrictEqual(known, peer) ? known : peer;
    });
    const isSame =
      shared.length === this.peers.length && shared.every((peer, i) => peer === this.peers[i]);
    return isSame ? this : new PeerList(shared);
  }
}

function encode(rest: Omit<PeerListUpdate, 'changed'>, changed: readonly GossipPeer[]): Buffer {
  return Buffer.from(PeerListUpdate.encode({ ...rest, changed }).finish());
}
