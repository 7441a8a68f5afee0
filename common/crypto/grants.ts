import { type KeyObject, sign, verify } from 'node:crypto';
import { EndpointGrant, SignedGrant } from '../../proto/gen/swarm/gossip.ts';
import { privateKeyOf, publicKeyFrom, rawPublicKey } from './ed25519.ts';

/** A signature says nothing outside of the context that it was made for. */
const CONTEXT = Buffer.from('swarm-ts endpoint grant\0');

/** Signs what managers assign to endpoints. */
export class GrantSigner {
  /** 32 bytes. */
  readonly publicKey: Buffer;
  readonly #key: KeyObject;

  /** `seed`: 32 bytes. */
  constructor(seed: Uint8Array) {
    this.#key = privateKeyOf(seed);
    this.publicKey = rawPublicKey(this.#key);
  }

  /** An encoded `SignedGrant`. Takes about a tenth of a millisecond. */
  sign(content: EndpointGrant): Buffer {
    const grant = Buffer.from(EndpointGrant.encode(content).finish());
    const signature = sign(null, Buffer.concat([CONTEXT, grant]), this.#key);
    const signed = { key: this.publicKey, grant, signature };
    return Buffer.from(SignedGrant.encode(signed).finish());
  }
}

/** Believes what was signed with one of the keys that the managers named. */
export class GrantVerifier {
  readonly #keys: ReadonlyMap<string, KeyObject>;

  /** `keys`: public keys of 32 bytes. */
  constructor(keys: readonly Uint8Array[]) {
    this.#keys = new Map(keys.map((key) => [nameOf(key), publicKeyFrom(key)]));
  }

  equals(other: GrantVerifier): boolean {
    const keys = [...this.#keys.keys()];
    return keys.length === other.#keys.size && keys.every((key) => other.trusts(key));
  }

  /** Whether a key, in base64, is one of them. */
  trusts(key: string): boolean {
    return this.#keys.has(key);
  }

  /**
   * What an encoded `SignedGrant` says; throws the reason not to believe it. Takes some tenths of a
   * millisecond.
   */
  open(signed: Uint8Array): EndpointGrant {
    const { key, grant, signature } = SignedGrant.decode(signed);
    const trusted = this.#keys.get(nameOf(key));
    if (!trusted) throw new Error('its grant is not signed by the managers of today');
    if (!verify(null, Buffer.concat([CONTEXT, grant]), trusted, signature)) {
      throw new Error('the signature of its grant is wrong');
    }
    return EndpointGrant.decode(grant);
  }
}

/** What an encoded `SignedGrant` says, for who has it from the managers themselves. */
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
