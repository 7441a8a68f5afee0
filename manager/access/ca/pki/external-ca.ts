import { createPublicKey, X509Certificate } from 'node:crypto';
import type { Clock } from '../../../../common/async/clock.ts';
import { within } from '../../../../common/async/deadline.ts';
import { errorMessage, SwarmError } from '../../../../common/base/errors.ts';
import { normalizePem, splitPemBundle } from '../../../../common/formats/pem.ts';
import type { Cluster } from '../../../../proto/gen/swarm/objects.ts';
import { externalCasFor } from './cluster-root.ts';
import { identityOfCertificate, roleToOu } from './identity.ts';
import { hasSigned } from './issuer.ts';
import { type CertificateProfile, nodeProfile } from './profile.ts';
import type { NodeFiles } from './state-files.ts';
import type { CertificateIdentity } from './types.ts';
import { csrPublicKey } from './x509.ts';

/** The profile that a CFSSL server must have for a root that is to sign another one. */
const CROSS_SIGNING_PROFILE = 'CA';
/** For each URL. */
const TIMEOUT_MS = 4_000;

/**
 * POSTs JSON to a server that the roots of `tls` vouch for, shows it our certificate, and resolves
 * with the status and the text of the answer. Rejects when the signal is aborted.
 */
export type PostJson = (
  url: string,
  body: unknown,
  tls: NodeFiles,
  signal: AbortSignal,
) => Promise<{ readonly status: number; readonly text: string }>;

/** How CAs outside of the swarm are reached. */
export interface ExternalCaComponents {
  readonly post: PostJson;
  /** This manager's certificate and key, and the roots that it trusts; asked for each time. */
  readonly tls: () => NodeFiles;
}

export interface SignerComponents {
  readonly clock: Clock;
  readonly external: ExternalCaComponents;
}

export interface ExternalCaInit {
  /** Of `…/api/v1/cfssl/sign`; tried in this order. */
  readonly urls: readonly string[];
  /** PEM of the root that it signs for: nothing else that it may return is accepted. */
  readonly rootPem: string;
}

/**
 * A CA outside of the swarm, behind the signing API of CFSSL
 * (https://github.com/cloudflare/cfssl/blob/master/doc/api/endpoint_sign.txt). What it returns is
 * checked before it is used. All calls throw SWM_UNAVAILABLE when no URL gave a sound certificate,
 * with the reason for each.
 */
export class ExternalCa {
  readonly #components: ExternalCaComponents & { readonly clock: Pick<Clock, 'setTimer'> };
  readonly #init: ExternalCaInit;

  constructor(
    components: ExternalCaComponents & { readonly clock: Pick<Clock, 'setTimer'> },
    init: ExternalCaInit,
  ) {
    this.#components = components;
    this.#init = init;
  }

  /** The certificate of a node, PEM. How long it is valid, the external CA decides. */
  async issue(csrPem: string, identity: CertificateIdentity): Promise<string> {
    return this.#issue(csrPem, nodeProfile(identity), (pem) => checkIdentity(pem, identity));
  }

  /** Like `issue`, for any kind of leaf certificate. The external CA decides the key usages too. */
  issueProfile(csrPem: string, profile: CertificateProfile): Promise<string> {
    return this.#issue(csrPem, profile, (pem) => checkSubject(pem, profile));
  }

  #issue(
    csrPem: string,
    { commonName, unit, clusterId, hosts }: CertificateProfile,
    check: (pem: string) => void,
  ): Promise<string> {
    const request = {
      certificate_request: csrPem,
      hosts,
      subject: { CN: commonName, names: [{ OU: unit, O: clusterId }] },
    };
    return this.#sign(request, (pem) => {
      this.#checkIssued(pem, csrPem);
      check(pem);
    });
  }

  /** The root whose key made `csrPem`, signed by the root of this CA, PEM. */
  async crossSign(csrPem: string, rootPem: string): Promise<string> {
    const { subject } = new X509Certificate(rootPem);
    const commonName = /^CN=(.*)$/m.exec(subject)?.[1] ?? '';
    const request = {
      certificate_request: csrPem,
      hosts: [],
      subject: { CN: commonName, names: [] },
      profile: CROSS_SIGNING_PROFILE,
    };
    return this.#sign(request, (pem) => this.#checkCrossSigned(pem, rootPem));
  }

  async #sign(request: unknown, check: (pem: string) => void): Promise<string> {
    const failures: string[] = [];
    for (const url of this.#init.urls) {
      try {
        const { status, text } = await this.#post(url, request);
        const pem = certificateIn(status, text);
        check(pem);
        return pem;
      } catch (error) {
        failures.push(`${url}: ${errorMessage(error)}`);
      }
    }
    throw new SwarmError(
      'SWM_UNAVAILABLE',
      `no external CA signed the certificate: ${failures.join('; ')}`,
      {
        hint: 'Check that the external CAs are running, are reachable from all managers, and sign with the root that "swarmctl ca" prints.',
      },
    );
  }

  #post(url: string, request: unknown) {
    const late = () => new Error(`no answer within ${TIMEOUT_MS / 1000} s`);
    return within(this.#components.clock, { ms: TIMEOUT_MS, late }, (signal) =>
      this.#components.post(url, request, this.#tls(), signal),
    );
  }

  /** Its server may have a certificate of the swarm's root, or of the root that it signs for. */
  #tls(): NodeFiles {
    const tls = this.#components.tls();
    return { ...tls, rootCaPem: tls.rootCaPem + this.#init.rootPem };
  }

  #checkIssued(pem: string, csrPem: string): void {
    const certificate = new X509Certificate(pem);
    this.#checkIssuer(certificate);
    if (!certificate.publicKey.equals(createPublicKey(csrPublicKey(csrPem)))) {
      throw new Error('it signed a different key than the requested one');
    }
  }

  #checkCrossSigned(pem: string, rootPem: string): void {
    const certificate = new X509Certificate(pem);
    const root = new X509Certificate(rootPem);
    this.#checkIssuer(certificate);
    if (!certificate.publicKey.equals(root.publicKey) || certificate.subject !== root.subject) {
      throw new Error(`it signed a different root than ${root.subject}`);
    }
    if (!certificate.ca) {
      throw new Error(
        `it signed the new root as a non-CA certificate; does it have a profile "${CROSS_SIGNING_PROFILE}"?`,
      );
    }
  }

  #checkIssuer(certificate: X509Certificate): void {
    if (hasSigned(this.#init.rootPem, certificate)) return;
    const root = new X509Certificate(this.#init.rootPem);
    throw new Error(
      `its certificate was issued by ${certificate.issuer}, and not signed by the swarm's root ${root.subject} (SHA-256 ${root.fingerprint256})`,
    );
  }
}

/** Undefined if `cluster` has no external CA for the root `rootPem`. */
export function externalCaOf(
  { clock, external }: SignerComponents,
  cluster: Cluster,
  rootPem: string,
): ExternalCa | undefined {
  const urls = externalCasFor(cluster, rootPem).map(({ url }) => url);
  return urls.length > 0 ? new ExternalCa({ clock, ...external }, { urls, rootPem }) : undefined;
}

/** The answer of CFSSL: `{ success, result: { certificate }, errors: [{ code, message }] }`. */
function certificateIn(status: number, text: string): string {
  let answer: {
    readonly success?: boolean;
    readonly result?: { readonly certificate?: string } | null;
    readonly errors?: readonly { readonly message?: string }[] | null;
  };
  try {
    answer = JSON.parse(text);
  } catch {
    throw new Error(`HTTP status ${status}: the response is not JSON`);
  }
  const pem = normalizePem(String(answer?.result?.certificate ?? ''));
  const [certificate] = splitPemBundle(pem);
  if (status < 300 && answer?.success && certificate) return certificate;
  const reasons = (answer?.errors ?? []).map(({ message }) => message).filter(Boolean);
  throw new Error(
    `HTTP status ${status}: ${reasons.join(', ') || 'no certificate in the response'}`,
  );
}

function describe({ nodeId, role, clusterId }: CertificateIdentity): string {
  return `CN=${nodeId}, OU=${roleToOu(role)}, O=${clusterId}`;
}

function checkIdentity(pem: string, wanted: CertificateIdentity): void {
  const found = identityOfCertificate(pem);
  for (const key of ['nodeId', 'role', 'clusterId'] as const) {
    if (found[key] === wanted[key]) continue;
    throw new Error(`it signed for ${describe(found)} instead of ${describe(wanted)}`);
  }
}

/** A CA that rewrites subjects could turn a user's certificate into a node's. */
function checkSubject(pem: string, { commonName, unit }: CertificateProfile): void {
  const { CN, OU } = new X509Certificate(pem).toLegacyObject().subject;
  if (CN === commonName && OU === unit) return;
  throw new Error(`it signed for CN=${CN}, OU=${OU} instead of CN=${commonName}, OU=${unit}`);
}
