import { createHash, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { failedPrecondition, invalid, SwarmError } from '../../../../common/base/errors.ts';
import { splitPemBundle } from '../../../../common/formats/pem.ts';
import type { Validity } from './clock-skew.ts';
import { hasSigned } from './issuer.ts';
import { tokenWithoutSecret } from './join-token.ts';
import { type CertificateProfile, nodeProfile } from './profile.ts';
import { anchorValidity, ROOT_COMMON_NAME, rootValidity } from './trust-anchors.ts';
import type { CertificateIdentity } from './types.ts';
import {
  generateKeyPair,
  importSigningKey,
  SIGNING_ALGORITHM,
  type SigningKey,
  x509,
} from './x509.ts';

const HOUR_MS = 3_600_000;
/** Certificates begin in the past, so that a clock that lags a little accepts them. */
export const BACKDATE_MS = HOUR_MS;
export const DEFAULT_CERTIFICATE_VALIDITY_MS = 2160 * HOUR_MS; // 90 days

export interface IssueRequest {
  /** PEM. Only its public key counts, and its signature, which proves that the key is held. */
  readonly csrPem: string;
  readonly identity: CertificateIdentity;
  readonly validityMs: number;
  /** Milliseconds since the epoch. */
  readonly now: number;
  /** A period that the certificate is also valid for. */
  readonly covering?: Validity | undefined;
}

/**
 * The trusted roots of a cluster and, on managers, the key that signs for them. The certificate may
 * be a bundle of several while roots are rotated; the first is the one that signs.
 */
export class RootCa {
  readonly certificatePem: string;
  readonly #keyPem: string | undefined;
  #validity: Validity | undefined;
  #signer: Promise<SigningKey & { certificate: x509.X509Certificate }> | undefined;

  /** Throws SWM_INVALID_ARGUMENT when `certificatePem` holds no certificate. */
  constructor(certificatePem: string, keyPem?: string) {
    if (splitPemBundle(certificatePem).length === 0) {
      throw invalid('no certificate in the root CA bundle');
    }
    this.certificatePem = certificatePem;
    this.#keyPem = keyPem;
  }

  /** PEM of the signing key; undefined on nodes that only verify. */
  get keyPem(): string | undefined {
    return this.#keyPem;
  }

  /** When nodes trust the first root. */
  get validity(): Validity {
    this.#validity ??= anchorValidity(this.certificatePem);
    return this.#validity;
  }

  /** SHA-256 of the DER form of the first root, which join tokens carry. */
  get digest(): Buffer {
    return certificateDigest(this.certificatePem);
  }

  get tokenWithoutSecret(): string {
    return tokenWithoutSecret(this.digest);
  }

  /** True when one of the roots signed `certificatePem`. Validity in time is not looked at. */
  signed(certificatePem: string): boolean {
    const certificate = new X509Certificate(certificatePem);
    return splitPemBundle(this.certificatePem).some((pem) => hasSigned(pem, certificate));
  }

  /** Like `signed`, but also through the cross-signed root that follows the certificate. */
  signedChain(chainPem: string): boolean {
    if (this.signed(chainPem)) return true;
    const [, intermediate] = splitPemBundle(chainPem);
    if (!intermediate || !new X509Certificate(intermediate).ca) return false;
    return this.signed(intermediate) && hasSigned(intermediate, new X509Certificate(chainPem));
  }

  /**
   * Signs a node certificate and returns it as PEM.
   * Throws SWM_INVALID_ARGUMENT when the request is malformed or not signed by its own key, and
   * SWM_FAILED_PRECONDITION without a signing key.
   */
  issue(request: IssueRequest): Promise<string> {
    return this.issueProfile(nodeProfile(request.identity), request);
  }

  /** Like `issue`, for any kind of leaf certificate. */
  async issueProfile(
    profile: CertificateProfile,
    request: Omit<IssueRequest, 'identity'>,
  ): Promise<string> {
    const { certificate: issuer, key, algorithm } = await this.#loadSigner();
    const csr = await parseRequest(request.csrPem);
    const { commonName, unit, clusterId, hosts, usages } = profile;
    const { now, validityMs, covering } = request;
    const names = hosts.map((value) => ({ type: isIP(value) ? 'ip' : 'dns', value }) as const);
    const certificate = await x509.X509CertificateGenerator.create({
      subject: [{ CN: [commonName] }, { OU: [unit] }, { O: [clusterId] }],
      issuer: issuer.subjectName,
      publicKey: csr.publicKey,
      signingKey: key,
      signingAlgorithm: algorithm,
      notBefore: new Date(Math.min(now - BACKDATE_MS, covering?.notBefore ?? now)),
      notAfter: new Date(Math.max(now + validityMs, covering?.notAfter ?? -Infinity)),
      extensions: [
        new x509.BasicConstraintsExtension(false, undefined, true),
        new x509.KeyUsagesExtension(
          x509.KeyUsageFlags.digitalSignature | x509.KeyUsageFlags.keyEncipherment,
          true,
        ),
        new x509.ExtendedKeyUsageExtension(usages.map((usage) => x509.ExtendedKeyUsage[usage])),
        ...(names.length > 0 ? [new x509.SubjectAlternativeNameExtension(names)] : []),
        await x509.SubjectKeyIdentifierExtension.create(csr.publicKey),
        new x509.AuthorityKeyIdentifierExtension(await keyIdentifierOf(issuer)),
      ],
    });
    return `${certificate.toString('pem')}\n`;
  }

  /**
   * The root `otherPem` as this root vouches for it: with its name and key, but issued by this one.
   * Who trusts only this root accepts what the other signs, when it comes along. PEM.
   * Throws SWM_FAILED_PRECONDITION without a signing key.
   */
  async crossSign(otherPem: string, now: number): Promise<string> {
    const { certificate: issuer, key, algorithm } = await this.#loadSigner();
    const other = new x509.X509Certificate(otherPem);
    const certificate = await x509.X509CertificateGenerator.create({
      subject: other.subjectName,
      issuer: issuer.subjectName,
      publicKey: other.publicKey,
      signingKey: key,
      signingAlgorithm: algorithm,
      notBefore: earlier(other.notBefore, new Date(now - BACKDATE_MS)),
      notAfter: earlier(other.notAfter, new Date(this.validity.notAfter)),
      extensions: [
        ...authorityExtensions(await keyIdentifierOf(other)),
        new x509.AuthorityKeyIdentifierExtension(await keyIdentifierOf(issuer)),
      ],
    });
    return `${certificate.toString('pem')}\n`;
  }

  #loadSigner() {
    const keyPem = this.#keyPem;
    if (!keyPem) {
      throw failedPrecondition(
        'this node does not have the root CA key and cannot sign certificates',
      );
    }
    const certificate = new x509.X509Certificate(splitPemBundle(this.certificatePem)[0] as string);
    this.#signer ??= importSigningKey(keyPem).then((signing) => ({ ...signing, certificate }));
    return this.#signer;
  }
}

/** A new self-signed root (P-256, 20 years) with its key. `now` is in milliseconds since the epoch. */
export async function createRootCa(now: number): Promise<RootCa> {
  const { keys, privateKeyPem } = await generateKeyPair();
  const { notBefore, notAfter } = rootValidity(now);
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    name: [{ CN: [ROOT_COMMON_NAME] }],
    keys,
    signingAlgorithm: SIGNING_ALGORITHM,
    notBefore: new Date(notBefore),
    notAfter: new Date(notAfter),
    extensions: authorityExtensions(
      (await x509.SubjectKeyIdentifierExtension.create(keys.publicKey)).keyId,
    ),
  });
  return new RootCa(`${certificate.toString('pem')}\n`, privateKeyPem);
}

/** One intermediate below it, which is a root that it signed for a rotation. */
function authorityExtensions(keyIdentifier: string): x509.Extension[] {
  return [
    new x509.BasicConstraintsExtension(true, 1, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
    new x509.SubjectKeyIdentifierExtension(keyIdentifier),
  ];
}

/** Hexadecimal. There are several ways to compute it: what the certificate says itself counts. */
async function keyIdentifierOf(certificate: x509.X509Certificate): Promise<string> {
  const own = certificate.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId;
  return own ?? (await x509.SubjectKeyIdentifierExtension.create(certificate.publicKey)).keyId;
}

function earlier(a: Date, b: Date): Date {
  return a < b ? a : b;
}

/** SHA-256 of the DER form of the first certificate in a PEM bundle. */
export function certificateDigest(pem: string): Buffer {
  return createHash('sha256').update(new X509Certificate(pem).raw).digest();
}

/** Throws SWM_INVALID_ARGUMENT unless `pem` is a request that is signed by its own key. */
export async function parseRequest(pem: string): Promise<x509.Pkcs10CertificateRequest> {
  const malformed = (cause?: unknown) =>
    new SwarmError('SWM_INVALID_ARGUMENT', 'the certificate signing request is malformed', {
      cause,
    });
  let csr: x509.Pkcs10CertificateRequest;
  let genuine: boolean;
  try {
    csr = new x509.Pkcs10CertificateRequest(pem);
    genuine = await csr.verify();
  } catch (error) {
    throw malformed(error);
  }
  if (!genuine) throw malformed();
  return csr;
}
