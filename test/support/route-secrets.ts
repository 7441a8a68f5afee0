// The files that users store as the secrets of routes.
import 'reflect-metadata';
import { KeyObject, webcrypto } from 'node:crypto';
import {
  BasicConstraintsExtension,
  type Extension,
  SubjectAlternativeNameExtension,
  X509CertificateGenerator,
} from '@peculiar/x509';

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256' };

/** Well-formed, but not the hash of any known password. */
export const BCRYPT_HASH = `$2y$05$${'a'.repeat(53)}`;

interface Issued {
  readonly name: string;
  readonly keys: webcrypto.CryptoKeyPair;
  readonly cert: string;
  readonly key: string;
}

interface Options {
  readonly issuer?: Issued;
  readonly from?: number;
  readonly to?: number;
  readonly hash?: string;
  readonly isCa?: boolean;
  readonly extensions?: readonly Extension[];
}

/** By default self-signed, and valid on both virtual and real clocks. */
export async function issue(name: string, options: Options = {}): Promise<Issued> {
  const { issuer, from = 0, to = Date.UTC(2100, 0), hash = 'SHA-256' } = options;
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
  const certificate = await X509CertificateGenerator.create(
    {
      subject: `CN=${name}`,
      issuer: `CN=${issuer?.name ?? name}`,
      notBefore: new Date(from),
      notAfter: new Date(to),
      publicKey: keys.publicKey,
      signingKey: (issuer?.keys ?? keys).privateKey,
      signingAlgorithm: { ...ALGORITHM, hash },
      extensions: [
        new SubjectAlternativeNameExtension([{ type: 'dns', value: name }]),
        ...(options.isCa ? [new BasicConstraintsExtension(true)] : []),
        ...(options.extensions ?? []),
      ],
    },
    webcrypto,
  );
  const key = KeyObject.from(keys.privateKey).export({ type: 'pkcs8', format: 'pem' }).toString();
  return { name, keys, cert: `${certificate.toString('pem')}\n`, key };
}

export async function pemFor(host: string, options?: Options): Promise<string> {
  const { cert, key } = await issue(host, options);
  return cert + key;
}
