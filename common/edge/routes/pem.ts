// A user's certificate and key in one PEM file. No message quotes the file, which is a secret.

import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import type { KeyPair } from '../../../proto/gen/swarm/routes.ts';
import { invalid } from '../../base/errors.ts';
import { elide } from '../../base/text.ts';
import { rewrappedBlocks } from '../../formats/pem.ts';
import { checkLimit } from '../../limits/limit.ts';
import { ROUTE_LIMITS } from '../../limits/routes.ts';
import { isIssuedBy } from './chain.ts';

const ENCRYPTED = /BEGIN ENCRYPTED PRIVATE KEY|Proc-Type: *4,ENCRYPTED/;
const RSA_BITS_MIN = 2048;
const CURVES = ['prime256v1', 'secp384r1', 'secp521r1'];
const ONE_FILE = 'Put the chain and its key in one PEM file: cat fullchain.pem privkey.pem.';
const STRONG_KEY = `Use RSA with at least ${RSA_BITS_MIN} bits, or ECDSA with P-256 or P-384.`;

/** The key and its chain, leaf first, without unrelated certificates. Throws SWM_INVALID_ARGUMENT. */
export function readKeyPair(file: string): KeyPair {
  checkLimit(ROUTE_LIMITS.pemBytes, 'PEM', Buffer.byteLength(file));
  refuseOtherFormats(file);
  // PEM is ASCII, so this decodes UTF-16, even if only some of the concatenated files use it.
  const pem = file.replaceAll('\0', '');
  const certificates = readCertificates(pem).sort(
    (a, b) => Date.parse(b.validTo) - Date.parse(a.validTo),
  );
  const key = readKey(pem);
  const [leaf] = certificates.filter((certificate) => certificate.checkPrivateKey(key));
  if (!leaf) {
    const hint = 'Use the key that the certificate was issued for.';
    throw invalid('the private key does not match the certificate', hint);
  }
  const pair = {
    chainPem: chainOf(leaf, certificates).join(''),
    keyPem: key.export({ type: 'pkcs8', format: 'pem' }).toString(),
  };
  refuseWeakChain(pair);
  return pair;
}

export function coversHost(leaf: X509Certificate, host: string): boolean {
  const options = { wildcards: !host.startsWith('*'), partialWildcards: false };
  return leaf.checkHost(host, options) !== undefined;
}

/** Throws SWM_INVALID_ARGUMENT unless clients of `host`, which may be a wildcard, accept `leaf` at `now`. */
export function checkCertificate(leaf: X509Certificate, host: string, now: number): void {
  if (!coversHost(leaf, host)) {
    const names = leaf.subjectAltName?.replaceAll('DNS:', '') ?? leaf.subject ?? 'no name';
    throw invalid(
      `the certificate is for ${elide(names.replaceAll('\n', ', '), 200)}, not for ${host}`,
      'Use a certificate that names the host. A wildcard stands for exactly one label.',
    );
  }
  checkValidity(leaf, 'certificate', now);
}

/** Throws SWM_INVALID_ARGUMENT. */
export function checkValidity(
  { validFrom, validTo }: X509Certificate,
  subject: string,
  now: number,
): void {
  const [from, to] = [new Date(validFrom), new Date(validTo)];
  if (now > to.getTime())
    throw invalid(`the ${subject} expired on ${to.toISOString()}`, `Use a renewed ${subject}.`);
  if (now < from.getTime()) {
    const hint = "Wait until then, or correct the managers' clocks.";
    throw invalid(`the ${subject} is not valid before ${from.toISOString()}`, hint);
  }
}

function refuseOtherFormats(file: string): void {
  if (file.includes('BEGIN CERTIFICATE')) return;
  const refuse = (format: string, command: string): never => {
    throw invalid(`the file is ${format}`, `Convert it with "openssl ${command}". ${ONE_FILE}`);
  };
  if (file.includes('BEGIN PKCS7'))
    refuse('a PKCS #7 bundle (.p7b)', 'pkcs7 -print_certs -in FILE');
  // An ASN.1 sequence, whose length is not valid UTF-8. That of PKCS #12 starts with version 3.
  if (!file.startsWith('0\uFFFD') && !(file[0] === '0' && file[2] === '\x02')) return;
  if (file.slice(0, 8).includes('\x02\x01\x03'))
    throw invalid(
      'the file is a PKCS #12 archive (.pfx, .p12), not PEM',
      'Convert it with "openssl pkcs12 -nodes -in FILE".',
    );
  refuse('binary DER, not PEM', 'x509 -inform der -in FILE');
}

function readCertificates(pem: string): X509Certificate[] {
  const blocks = [...new Set(rewrappedBlocks(pem, 'CERTIFICATE'))];
  if (blocks.length === 0) throw invalid('there is no certificate in PEM format', ONE_FILE);
  checkLimit(ROUTE_LIMITS.chain, 'certificates', blocks.length);
  return blocks.map((block, index) => {
    try {
      return new X509Certificate(block);
    } catch {
      throw invalid(`certificate ${index + 1} is truncated or damaged`, ONE_FILE);
    }
  });
}

function readKey(pem: string): KeyObject {
  if (ENCRYPTED.test(pem))
    throw invalid('the private key is encrypted', 'Decrypt it with "openssl pkey -in KEY".');
  const [block, second] = new Set(rewrappedBlocks(pem, 'PRIVATE KEY'));
  if (!block) throw invalid('there is no private key in PEM format', ONE_FILE);
  if (second) throw invalid('there is more than one private key', "Keep only the certificate's.");
  let key: KeyObject;
  try {
    key = createPrivateKey(block);
  } catch {
    throw invalid('the private key is truncated or damaged', ONE_FILE);
  }
  refuseWeakKey(key);
  return key;
}

function refuseWeakKey({ asymmetricKeyType: type, asymmetricKeyDetails }: KeyObject): void {
  const { modulusLength = 0, namedCurve = '' } = asymmetricKeyDetails ?? {};
  if (type === 'rsa' && modulusLength < RSA_BITS_MIN)
    throw invalid(`the private key is too weak: RSA with ${modulusLength} bits`, STRONG_KEY);
  if (type !== 'rsa' && !CURVES.includes(namedCurve))
    throw invalid(`browsers do not support the key type ${namedCurve || type}`, STRONG_KEY);
}

function chainOf(leaf: X509Certificate, all: readonly X509Certificate[]): X509Certificate[] {
  const chain = new Set([leaf]);
  for (const certificate of chain) {
    for (const issuer of all) if (isIssuedBy(certificate, issuer)) chain.add(issuer);
  }
  return [...chain];
}

/** Distributions run HAProxy at OpenSSL's security level 2, at which it would not load the chain. */
function refuseWeakChain({ chainPem }: KeyPair): void {
  try {
    createSecureContext({ cert: chainPem, ciphers: 'DEFAULT:@SECLEVEL=2' });
  } catch (error) {
    const { reason = 'rejected by OpenSSL' } = error as { reason?: string };
    const hint = `Have it signed with SHA-256 or better. ${STRONG_KEY}`;
    throw invalid(`the certificate chain is too weak: ${reason}`, hint);
  }
}
