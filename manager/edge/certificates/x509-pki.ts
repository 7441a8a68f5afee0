import { createPrivateKey, randomBytes, sign, X509Certificate } from 'node:crypto';
import { readKeyPair } from '../../../common/edge/routes/pem.ts';
import type { KeyPair } from '../../../proto/gen/swarm/routes.ts';
import {
  generateKeyPair,
  importSigningKey,
  SIGNING_ALGORITHM,
  x509,
} from '../../access/ca/pki/x509.ts';
import { DAY_MS, HOUR_MS } from '../../model/routes/certificates/schedule.ts';
import type { AccountKey, Leaf, Pki } from './ports.ts';

const ROOT_LIFETIME_MS = 20 * 365 * DAY_MS;
/** The root stays usable if the clock was ahead when it was created. */
const ROOT_NOT_BEFORE = new Date(0);
const LEAF_LIFETIME_MS = 90 * DAY_MS;
/** For clients whose clock is behind. */
const BACKDATE_MS = HOUR_MS;
const COMMON_NAME_MAX = 64;
const ORGANIZATION = { O: ['swarm-ts'] };

/** All keys are ECDSA P-256. */
export const x509Pki: Pki = {
  createRoot,
  createLeaf,
  createCsr,
  readLeaf,
  createAccountKey: async () => (await generateKeyPair()).privateKeyPem,
  readAccountKey,
};

async function createRoot(now: number): Promise<KeyPair> {
  const { keys, privateKeyPem } = await generateKeyPair();
  const root = await x509.X509CertificateGenerator.createSelfSigned({
    ...commonFields(now, ROOT_LIFETIME_MS),
    notBefore: ROOT_NOT_BEFORE,
    // A trust store may hold the roots of several swarms, and looks them up by name.
    name: [ORGANIZATION, { CN: [`swarm-ts internal CA ${randomBytes(4).toString('hex')}`] }],
    keys,
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(
        x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign,
        true,
      ),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return { chainPem: `${root.toString('pem')}\n`, keyPem: privateKeyPem };
}

async function createLeaf(root: KeyPair, host: string, now: number): Promise<KeyPair> {
  const { keys, privateKeyPem } = await generateKeyPair();
  const issuer = new x509.X509Certificate(root.chainPem);
  const leaf = await x509.X509CertificateGenerator.create({
    ...commonFields(now, LEAF_LIFETIME_MS),
    subject: [ORGANIZATION, ...commonName(host)],
    issuer: issuer.subjectName,
    publicKey: keys.publicKey,
    signingKey: (await importSigningKey(root.keyPem)).key,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth]),
      new x509.SubjectAlternativeNameExtension([{ type: 'dns', value: host }]),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      await x509.AuthorityKeyIdentifierExtension.create(issuer.publicKey),
    ],
  });
  return { chainPem: `${leaf.toString('pem')}\n`, keyPem: privateKeyPem };
}

async function createCsr(host: string): Promise<{ keyPem: string; csr: string }> {
  const { keys, privateKeyPem } = await generateKeyPair();
  const request = await x509.Pkcs10CertificateRequestGenerator.create({
    name: commonName(host),
    keys,
    signingAlgorithm: SIGNING_ALGORITHM,
    extensions: [new x509.SubjectAlternativeNameExtension([{ type: 'dns', value: host }])],
  });
  return { keyPem: privateKeyPem, csr: Buffer.from(request.rawData).toString('base64url') };
}

function readLeaf({ chainPem, keyPem }: KeyPair, host: string): Leaf {
  const pair = readKeyPair(`${chainPem}\n${keyPem}`);
  const { raw, serialNumber } = new X509Certificate(pair.chainPem);
  const leaf = new x509.X509Certificate(new Uint8Array(raw));
  const names = leaf.getExtension(x509.SubjectAlternativeNameExtension)?.names.items ?? [];
  if (!names.some(({ type, value }) => type === 'dns' && value.toLowerCase() === host))
    throw new Error(`it is not valid for ${host}`);
  const serial = serialNumber.toLowerCase();
  const keyId = leaf.getExtension(x509.AuthorityKeyIdentifierExtension)?.keyId;
  // ARI takes the serial as a DER integer, whose first bit is the sign.
  const parts = keyId ? [keyId, /^[89a-f]/.test(serial) ? `00${serial}` : serial] : [];
  const ariId = parts.map((hex) => Buffer.from(hex, 'hex').toString('base64url')).join('.');
  return { pair, serial, ariId, notBefore: leaf.notBefore, notAfter: leaf.notAfter };
}

function readAccountKey(keyPem: string): AccountKey {
  const key = createPrivateKey(keyPem);
  const { crv, kty, x, y } = key.export({ format: 'jwk' });
  return {
    jwk: { crv, kty, x, y },
    sign: (input) =>
      sign('sha256', Buffer.from(input), { key, dsaEncoding: 'ieee-p1363' }).toString('base64url'),
  };
}

function commonFields(now: number, lifetimeMs: number) {
  return {
    // The first digit keeps the serial positive and of constant length.
    serialNumber: `4${randomBytes(16).toString('hex').slice(1)}`,
    notBefore: new Date(now - BACKDATE_MS),
    notAfter: new Date(now + lifetimeMs),
    signingAlgorithm: SIGNING_ALGORITHM,
  };
}

/** A longer host is only a subject alternative name, which is all that clients check. */
function commonName(host: string): x509.JsonName {
  return host.length > COMMON_NAME_MAX ? [] : [{ CN: [host] }];
}
