import { createHash, createHmac } from 'node:crypto';
import type { AcmeSpec } from '../../../../proto/gen/swarm/routes.ts';
import type { AccountKey } from '../ports.ts';

/** A flattened JWS. Without a payload, it is the body of a POST-as-GET. */
export function signJws(
  header: object,
  content: object | undefined,
  sign: AccountKey['sign'],
): object {
  const [encoded, payload] = [encode(header), content ? encode(content) : ''];
  return { protected: encoded, payload, signature: sign(`${encoded}.${payload}`) };
}

/** RFC 7638. */
export function thumbprintOf({ jwk }: AccountKey): string {
  return createHash('sha256').update(JSON.stringify(jwk)).digest('base64url');
}

/** RFC 8555, section 7.3.4. */
export function externalAccountBinding(
  { eabKeyId, eabHmacKey }: AcmeSpec,
  { jwk }: AccountKey,
  url: string,
): object {
  return signJws({ alg: 'HS256', kid: eabKeyId, url }, jwk, (input) =>
    createHmac('sha256', Buffer.from(eabHmacKey, 'base64url')).update(input).digest('base64url'),
  );
}

function encode(value: object): string {
  return Buffer.from(JSON.stringify(value)).toString('base64url');
}
