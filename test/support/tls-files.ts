import 'reflect-metadata';
import { webcrypto } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { SubjectAlternativeNameExtension, X509CertificateGenerator } from '@peculiar/x509';

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

/** A certificate for `address` that is its own authority, and its key; as PEM. */
export async function selfSigned(
  address = '127.0.0.1',
): Promise<{ ca: string; cert: string; key: string }> {
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
  const certificate = await X509CertificateGenerator.createSelfSigned(
    {
      name: 'CN=localhost',
      notBefore: new Date(Date.now() - 60_000),
      notAfter: new Date(Date.now() + 3_600_000),
      keys,
      signingAlgorithm: ALGORITHM,
      extensions: [new SubjectAlternativeNameExtension([{ type: 'ip', value: address }])],
    },
    webcrypto,
  );
  const der = Buffer.from(await webcrypto.subtle.exportKey('pkcs8', keys.privateKey));
  const key = `-----BEGIN PRIVATE KEY-----\n${der.toString('base64')}\n-----END PRIVATE KEY-----\n`;
  const cert = certificate.toString('pem');
  return { ca: cert, cert, key };
}

/** The same as ca.pem, cert.pem and key.pem in `dir`. */
export async function tlsFiles(
  dir: string,
  address?: string,
): Promise<{ ca: string; cert: string; key: string }> {
  const pem = await selfSigned(address);
  for (const name of ['ca', 'cert', 'key'] as const) {
    await writeFile(join(dir, `${name}.pem`), pem[name], { mode: 0o600 });
  }
  return pem;
}
