import type { KeyObject } from 'node:crypto';
import { privateKeyOf } from '../../../common/system/crypto/ed25519.ts';
import {
  isSignedFor,
  publicKeyOf,
  type SigningPurpose,
  signFor,
} from '../../../common/system/crypto/gossip-identity.ts';
import type { GossipPeer } from '../../../proto/gen/swarm/dispatcher.ts';
import type { SwarmIdentity } from '../../base/types.ts';

const SIGNATURE_BYTES = 64;

interface Known {
  readonly peerId: string;
  /** Imported on first use, which spreads the cost of a long member list. */
  key: KeyObject | undefined;
}

/** What this node signs with, and by what it knows the signatures of the others: their peer ids. */
export class Keyring {
  readonly #selfId: string;
  readonly #key: KeyObject;
  readonly #others = new Map<string, Known>();

  constructor(identity: Pick<SwarmIdentity, 'nodeId' | 'gossipKey'>) {
    this.#selfId = identity.nodeId;
    this.#key = privateKeyOf(identity.gossipKey);
  }

  /** Returns the nodes that have another key than before: what they signed proves nothing any more. */
  setPeers(peers: readonly GossipPeer[]): string[] {
    const wanted = new Map(peers.map((peer) => [peer.nodeId, peer.peerId]));
    const changed: string[] = [];
    for (const [nodeId, { peerId }] of this.#others) {
      if (wanted.get(nodeId) === peerId) continue;
      this.#others.delete(nodeId);
      changed.push(nodeId);
    }
    for (const [nodeId, peerId] of wanted) {
      if (nodeId === this.#selfId || this.#others.has(nodeId)) continue;
      this.#others.set(nodeId, { peerId, key: undefined });
    }
    return changed;
  }

  knows(nodeId: string): boolean {
    return nodeId === this.#selfId || this.#others.has(nodeId);
  }

  sign(purpose: SigningPurpose, content: Uint8Array): Buffer {
    return signFor(purpose, content, this.#key);
  }

  isSigned(
    purpose: SigningPurpose,
    by: string,
    content: Uint8Array,
    signature: Uint8Array,
  ): boolean {
    const key = by === this.#selfId ? this.#key : this.#keyOf(by);
    return key !== undefined && isSignedFor(purpose, content, signature, key);
  }

  /** The signature and then the content, as statements travel. */
  seal(purpose: SigningPurpose, content: Uint8Array): Buffer {
    return Buffer.concat([this.sign(purpose, content), content]);
  }

  isSealed(purpose: SigningPurpose, by: string, sealed: Uint8Array): boolean {
    const signature = sealed.subarray(0, SIGNATURE_BYTES);
    return this.isSigned(purpose, by, contentOf(sealed), signature);
  }

  #keyOf(nodeId: string): KeyObject | undefined {
    const known = this.#others.get(nodeId);
    if (known) known.key ??= publicKeyOf(known.peerId);
    return known?.key;
  }
}

/** What was sealed, without its signature. */
export function contentOf(sealed: Uint8Array): Uint8Array {
  return sealed.subarray(SIGNATURE_BYTES);
}
