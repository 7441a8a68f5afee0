import { type KeyObject, sign, verify } from 'node:crypto';
import { base58btc } from 'multiformats/bases/base58';
import { publicKeyFrom, rawPublicKey } from './ed25519.ts';

/**
 * The bytes before an Ed25519 public key in a libp2p peer id: an identity multihash of a key
 * message.
 */
const PEER_ID_PREFIX = Buffer.from('002408011220', 'hex');
const KEY_BYTES = 32;

/**
 * The purposes for which a gossip key signs. The purpose is part of the signed data (domain
 * separation), so a signature cannot be reused for another purpose.
 */
export type SigningPurpose = 'member' | 'probe' | 'registration' | 'row';

/** The libp2p peer id of a gossip key. */
export function peerIdOf(key: KeyObject): string {
  return base58btc.baseEncode(Buffer.concat([PEER_ID_PREFIX, rawPublicKey(key)]));
}

/** The public key in a peer id; undefined when it is not the usual form of an Ed25519 key's id. */
export function publicKeyOf(peerId: string): KeyObject | undefined {
  const key = rawKeyOf(peerId);
  return key && publicKeyFrom(key);
}

/** Whether `publicKeyOf` returns a key, without the cost of importing it. */
export function isPeerId(peerId: string): boolean {
  return rawKeyOf(peerId) !== undefined;
}

function rawKeyOf(peerId: string): Buffer | undefined {
  if (peerId.length > 2 * (PEER_ID_PREFIX.length + KEY_BYTES)) return undefined;
  try {
    const bytes = Buffer.from(base58btc.baseDecode(peerId));
    const key = bytes.subarray(PEER_ID_PREFIX.length);
    const prefix = bytes.subarray(0, PEER_ID_PREFIX.length);
    if (!prefix.equals(PEER_ID_PREFIX) || key.length !== KEY_BYTES) return undefined;
    return key;
  } catch {
    return undefined;
  }
}

export function signFor(purpose: SigningPurpose, content: Uint8Array, key: KeyObject): Buffer {
  return sign(null, withPurpose(purpose, content), key);
}

export function isSignedFor(
  purpose: SigningPurpose,
  content: Uint8Array,
  signature: Uint8Array,
  key: KeyObject,
): boolean {
  return verify(null, withPurpose(purpose, content), key, signature);
}

/** The owner of a gossip identity: one node in one cluster. */
export interface GossipIdentityOwner {
  readonly clusterId: string;
  readonly nodeId: string;
}

/** Proof that the owner holds the private key of the gossip identity that it registers. */
export function proveGossipIdentity(key: KeyObject, owner: GossipIdentityOwner): Buffer {
  return signFor('registration', ownerBytes(owner), key);
}

export function isGossipIdentityProven(
  key: KeyObject,
  owner: GossipIdentityOwner,
  proof: Uint8Array,
): boolean {
  return isSignedFor('registration', ownerBytes(owner), proof, key);
}

function withPurpose(purpose: SigningPurpose, content: Uint8Array): Buffer {
  return Buffer.concat([Buffer.from(`swarm gossip ${purpose}\0`), content]);
}

function ownerBytes({ clusterId, nodeId }: GossipIdentityOwner): Buffer {
  return Buffer.from(JSON.stringify([clusterId, nodeId]));
}
