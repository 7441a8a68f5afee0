import { X509Certificate } from 'node:crypto';
import { errorMessage } from '../../../common/errors.ts';
import { readKeyPair } from '../../../common/routes/pem.ts';
import type { Secret } from '../../../proto/gen/swarm/objects.ts';
import type { IssuedCertificate } from '../../../proto/gen/swarm/routes.ts';

export type Validity = Pick<IssuedCertificate, 'serial' | 'notBefore' | 'notAfter'>;

export type SecretCertificate =
  | (Validity & Pick<IssuedCertificate, 'pair'>)
  | { readonly pair?: undefined; readonly error: string };

/** Parsing takes milliseconds, and many hosts may share a secret. */
const parsed = new WeakMap<Secret, SecretCertificate>();

export function certificateIn(secret: Secret): SecretCertificate {
  const certificate = parsed.get(secret) ?? parse(secret);
  parsed.set(secret, certificate);
  return certificate;
}

function parse({ spec }: Secret): SecretCertificate {
  try {
    const pair = readKeyPair(Buffer.from(spec?.data ?? []).toString());
    const leaf = new X509Certificate(pair.chainPem);
    return {
      pair,
      serial: leaf.serialNumber.toLowerCase(),
      notBefore: new Date(leaf.validFrom),
      notAfter: new Date(leaf.validTo),
    };
  } catch (error) {
    return { error: errorMessage(error) };
  }
}
