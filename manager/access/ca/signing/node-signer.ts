import { failedPrecondition, type SwarmError } from '../../../../common/base/errors.ts';
import { durationMs } from '../../../../common/formats/duration.ts';
import type { Cluster } from '../../../../proto/gen/swarm/objects.ts';
import type { Validity } from '../pki/clock-skew.ts';
import { type SigningRoot, signingRootOf } from '../pki/cluster-root.ts';
import { externalCaOf, type SignerComponents } from '../pki/external-ca.ts';
import type { CertificateProfile } from '../pki/profile.ts';
import { DEFAULT_CERTIFICATE_VALIDITY_MS, parseRequest, RootCa } from '../pki/root-ca.ts';
import type { CertificateIdentity } from '../pki/types.ts';

/** Signs certificates with what a cluster object says: a key in it, or an external CA. */
export class NodeSigner {
  readonly #components: SignerComponents;
  /** Kept, since a key is slow to import. */
  #rootCa: RootCa | undefined;

  constructor(components: SignerComponents) {
    this.#components = components;
  }

  /**
   * PEM of the certificate, with the cross-signed root behind it while the root is rotated.
   * Throws SWM_INVALID_ARGUMENT for a bad request, SWM_UNAVAILABLE when no external CA signs, and
   * SWM_FAILED_PRECONDITION when nobody could. An external CA ignores `covering`: see `IssueRequest`.
   */
  async sign(
    cluster: Cluster,
    csrPem: string,
    identity: CertificateIdentity,
    covering?: Validity,
  ): Promise<string> {
    const root = signingRootOf(cluster.rootCa);
    const external = externalCaOf(this.#components, cluster, root.certificatePem);
    // The local root checks the request itself.
    if (external) await parseRequest(csrPem);
    const certificatePem = external
      ? await external.issue(csrPem, identity)
      : await this.#load(root).issue({
          csrPem,
          identity,
          covering,
          validityMs: validityMsOf(cluster),
          now: this.#components.clock.now(),
        });
    return certificatePem + root.intermediatePem;
  }

  /** Like `sign`, for a certificate that is not a node's. An external CA ignores `validityMs`. */
  async signProfile(
    cluster: Cluster,
    csrPem: string,
    profile: CertificateProfile,
    validityMs: number = validityMsOf(cluster),
  ): Promise<string> {
    const root = signingRootOf(cluster.rootCa);
    const external = externalCaOf(this.#components, cluster, root.certificatePem);
    await parseRequest(csrPem);
    const now = this.#components.clock.now();
    const certificatePem = external
      ? await external.issueProfile(csrPem, profile)
      : await this.#load(root).issueProfile(profile, { csrPem, validityMs, now });
    return certificatePem + root.intermediatePem;
  }

  #load({ certificatePem, keyPem }: SigningRoot): RootCa {
    if (keyPem === undefined) throw noSigner();
    const known = this.#rootCa;
    if (known?.certificatePem !== certificatePem || known.keyPem !== keyPem) {
      this.#rootCa = new RootCa(certificatePem, keyPem);
    }
    return this.#rootCa as RootCa;
  }
}

/** What a certificate of a node of `cluster` is valid for, in milliseconds. */
function validityMsOf({ spec }: Cluster): number {
  return durationMs(spec?.caConfig?.nodeCertExpiry, DEFAULT_CERTIFICATE_VALIDITY_MS);
}

function noSigner(): SwarmError {
  return failedPrecondition(
    'the swarm has neither the key of its root CA nor an external CA that signs for it',
    'Specify one with "swarmctl swarm update --external-ca protocol=cfssl,url=…".',
  );
}
