import { createHash, type KeyObject, sign, verify } from 'node:crypto';
import { EndpointGrant, SignedGrant } from '../../../proto/gen/swarm/gossip.ts';
import { privateKeyOf, publicKeyFrom, rawPublicKey } from './ed25519.ts';

/** Domain separation: a signature is valid only in this context. */
const CONTEXT = Buffer.from('swarm-ts endpoint grant\0');
/** How many verified grants are remembered. An endpoint's gossip entries repeat its grant within seconds. */
const VERIFIED_MAX = 1_000;

/** Signs grants: the managers' certificates of what they assigned to an endpoint. */
export class GrantSigner {
  /** 32 bytes. */
  readonly publicKey: Buffer;
  readonly #key: KeyObject;

  /** `seed`: 32 bytes. */
  constructor(seed: Uint8Array) {
    this.#key = privateKeyOf(seed);
    this.publicKey = rawPublicKey(this.#key);
  }

  /** Returns an encoded `SignedGrant`. Takes about 0.1 ms. */
  sign(content: EndpointGrant): Buffer {
    const grant = Buffer.from(EndpointGrant.encode(content).finish());
    const signature = sign(null, Buffer.concat([CONTEXT, grant]), this.#key);
    const signed = { key: this.publicKey, grant, signature };
    return Buffer.from(SignedGrant.encode(signed).finish());
  }
}

/** Verifies grants against the public keys that the managers distributed. */
export class GrantVerifier {
  readonly #keys: ReadonlyMap<string, KeyObject>;
  /** SHA-256 digests of whole `SignedGrant`s, key and signature included. */
  readonly #verified = new Set<string>();

  /** `keys`: public keys of 32 bytes. */
  constructor(keys: readonly Uint8Array[]) {
    this.#keys = new Map(keys.map((key) => [nameOf(key), publicKeyFrom(key)]));
  }

  equals(other: GrantVerifier): boolean {
    const keys = [...this.#keys.keys()];
    return keys.length === other.#keys.size && keys.every((key) => other.trusts(key));
  }

  /** Whether a key, in base64, is trusted. */
  trusts(key: string): boolean {
    return this.#keys.has(key);
  }

  /**
   * Verifies and decodes a `SignedGrant`; throws the reason if it is invalid. Takes a few tenths of
   * a millisecond, unless the same bytes were verified recently.
   */
  open(signed: Uint8Array): EndpointGrant {
    const { key, grant, signature } = SignedGrant.decode(signed);
    const trusted = this.#keys.get(nameOf(key));
    if (!trusted) throw new Error('its grant is not signed by a current manager key');
    const digest = createHash('sha256').update(signed).digest('base64');
    if (!this.#verified.has(digest)) {
      if (!verify(null, Buffer.concat([CONTEXT, grant]), trusted, signature)) {
        throw new Error('the signature of its grant is invalid');
      }
      if (this.#verified.size >= VERIFIED_MAX) this.#verified.clear();
      this.#verified.add(digest);
    }
    return EndpointGrant.decode(grant);
  }
}

/**
 * Decodes a `SignedGrant` without verifying it. Only for grants received directly from the
 * managers.
 */
export function readGrant(signed: Uint8Array): EndpointGrant {
  return EndpointGrant.decode(SignedGrant.decode(signed).grant);
}

/** The public key that an encoded `SignedGrant` names, in base64; empty when there is no grant. */
export function grantKeyOf(signed: Uint8Array): string {
  return nameOf(SignedGrant.decode(signed).key);
}

function nameOf(key: Uint8Array): string {
  return Buffer.from(key).toString('base64');
}
