import { RootCa } from '../../../../../manager/access/ca/pki/root-ca.ts';
import {
  generateKeyPair,
  SIGNING_ALGORITHM,
  x509,
} from '../../../../../manager/access/ca/pki/x509.ts';

const HOUR = 3_600_000;
const YEAR = 365 * 24 * HOUR;

/** A root with the dates that 0.2.0 gave it. */
export async function legacyRoot(now: number, name = 'CN=swarm-ca'): Promise<RootCa> {
  const { keys, privateKeyPem } = await generateKeyPair();
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    name,
    keys,
    signingAlgorithm: SIGNING_ALGORITHM,
    notBefore: new Date(now - HOUR),
    notAfter: new Date(now + 20 * YEAR),
    extensions: [new x509.BasicConstraintsExtension(true, 1, true)],
  });
  return new RootCa(certificate.toString('pem'), privateKeyPem);
}
