import { createPublicKey, type KeyObject, sign } from 'node:crypto';
import { ALWAYS_VALID, BIT_STRING, der, SEQUENCE, VERSION_3 } from '../../base/der.ts';

/** id-Ed25519 (RFC 8410, section 3). */
const ALGORITHM = Buffer.from('300506032b6570', 'hex');
const SERIAL = Buffer.from('020101', 'hex');
const NO_NAME = der(SEQUENCE);

/**
 * A certificate (PEM) that an Ed25519 key gives itself: TLS needs one to prove the key. It says nothing
 * else, and nobody looks at more of it than at the key.
 */
export function selfSigned(key: KeyObject): string {
  const publicKey = createPublicKey(key).export({ format: 'der', type: 'spki' });
  const names = [NO_NAME, ALWAYS_VALID, NO_NAME];
  const content = der(SEQUENCE, VERSION_3, SERIAL, ALGORITHM, ...names, publicKey);
  const signature = der(BIT_STRING, Buffer.of(0), sign(null, content, key));
  const text = der(SEQUENCE, content, ALGORITHM, signature).toString('base64');
  const lines = text.match(/.{1,64}/g) ?? [];
  return ['-----BEGIN CERTIFICATE-----', ...lines, '-----END CERTIFICATE-----', ''].join('\n');
}
