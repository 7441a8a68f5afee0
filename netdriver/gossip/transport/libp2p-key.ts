import './polyfill.ts';
import { privateKeyFromRaw } from '@libp2p/crypto/keys';
import type { PrivateKey } from '@libp2p/interface';
import { privateKeyOf, rawPublicKey } from '../../../common/system/crypto/ed25519.ts';

/**
 * The libp2p key that belongs to an Ed25519 seed of 32 bytes: what `generateKeyPairFromSeed` makes of
 * it, by OpenSSL. In JavaScript the public key takes 20 ms, in which the event loop serves nobody.
 */
export function libp2pKey(seed: Uint8Array): PrivateKey {
  return privateKeyFromRaw(Buffer.concat([seed, rawPublicKey(privateKeyOf(seed))]));
}
