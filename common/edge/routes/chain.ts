// What clients will make of a certificate chain, as far as its own content tells.

import { X509Certificate } from 'node:crypto';
import { rootCertificates } from 'node:tls';
import type { KeyPair } from '../../../proto/gen/swarm/routes.ts';
import { splitPemBundle } from '../../formats/pem.ts';

const SERVER_AUTH = '1.3.6.1.5.5.7.3.1';
const ANY_USAGE = '2.5.29.37.0';
/** In DER: the OID of Certificate Transparency timestamps, and the CA/Browser Forum's TLS policies. */
const PUBLIC_MARKS = ['060a2b06010401d679020402', '060667810c0102', '060567810c0101'];
const FULL_CHAIN = 'Use the full chain: cat fullchain.pem privkey.pem.';

export interface FlawText {
  readonly problem: string;
  readonly remedy: string;
  /** Every client that verifies certificates fails, except those that fetch missing intermediates. */
  readonly isFatal: boolean;
}

/** The keys are stored. */
export const FLAWS = {
  'not-for-servers': {
    problem: 'the extended key usage of the certificate, or of its issuer, lacks serverAuth',
    remedy: 'Use a certificate for TLS servers, not one for client authentication.',
    isFatal: true,
  },
  'issuer-not-ca': {
    problem: 'the intermediate certificate is not a CA',
    remedy: 'Issue it with basicConstraints=CA:TRUE.',
    isFatal: true,
  },
  'missing-intermediate': {
    problem: "the chain lacks the CA's intermediate certificate, so clients cannot verify it",
    remedy: FULL_CHAIN,
    isFatal: true,
  },
  'unknown-issuer': {
    problem: 'the chain may lack an intermediate certificate: it ends with an unknown issuer',
    remedy: "Add the issuer's certificate to the PEM file, even if it is your root CA.",
    isFatal: false,
  },
  'no-alt-name': {
    problem: 'the certificate has no subject alternative name, so browsers refuse it',
    remedy: 'Issue it with subjectAltName=DNS:HOST.',
    isFatal: false,
  },
} as const satisfies Record<string, FlawText>;

export type Flaw = keyof typeof FLAWS;

/** Leaf first, as `readKeyPair` orders it. */
export type Chain = readonly [X509Certificate, ...X509Certificate[]];

export function certificatesOf(chainPem: string): X509Certificate[] {
  return splitPemBundle(chainPem).map((block) => new X509Certificate(block));
}

export function parseChain({ chainPem }: KeyPair): Chain {
  return [new X509Certificate(chainPem), ...certificatesOf(chainPem).slice(1)];
}

export function isIssuedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}

/** The certificates between the leaf and a root. Clients skip a cross-signed copy of a root they have. */
export function intermediatesOf([certificate, ...others]: Chain): X509Certificate[] {
  const issuers = others.filter((other) => isIssuedBy(certificate, other));
  const [issuer] = issuers;
  if (!issuer || issuers.some(isSelfSigned) || hasPublicRoot(certificate)) return [];
  return [issuer, ...intermediatesOf([issuer, ...others.filter((other) => other !== issuer)])];
}

/** The worst flaw that does not depend on the host or the time. */
export function flawOf(chain: Chain): Flaw | undefined {
  const [leaf] = chain;
  const intermediates = intermediatesOf(chain);
  const isForServers = intermediates.every((issuer) => allows(issuer, [SERVER_AUTH, ANY_USAGE]));
  if (!isForServers || !allows(leaf, [SERVER_AUTH])) return 'not-for-servers';
  if (intermediates.some(({ ca }) => !ca)) return 'issuer-not-ca';
  // A public CA never signs a leaf with its root. A private one may, and clients have that root.
  const isPublic = PUBLIC_MARKS.some((mark) => leaf.raw.includes(mark, 0, 'hex'));
  if (!chain.some(isSelfSigned)) {
    if (chain.length === 1) return isPublic ? 'missing-intermediate' : 'unknown-issuer';
    if (isPublic && !chain.some(hasPublicRoot)) return 'unknown-issuer';
  }
  return leaf.subjectAltName ? undefined : 'no-alt-name';
}

function allows(certificate: X509Certificate, usages: readonly string[]): boolean {
  // Despite its name, Node's `keyUsage` is the extended key usage.
  return certificate.keyUsage?.some((usage) => usages.includes(usage)) ?? true;
}

function isSelfSigned(certificate: X509Certificate): boolean {
  return certificate.subject === certificate.issuer && certificate.verify(certificate.publicKey);
}

/** Parsing all roots would block the event loop, so only those that contain the issuer's name are. */
function hasPublicRoot(certificate: X509Certificate): boolean {
  const name = /=([\w .-]*)[^\n]*$/.exec(certificate.issuer)?.[1];
  if (!name) return false;
  return rootCertificates
    .filter((pem) => Buffer.from(pem.replace(/-----[A-Z ]+-----/g, ''), 'base64').includes(name))
    .some((pem) => isIssuedBy(certificate, new X509Certificate(pem)));
}
