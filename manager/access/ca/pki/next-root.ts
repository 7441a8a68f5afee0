import { createPrivateKey, X509Certificate } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import {
  errorMessage,
  failedPrecondition,
  invalid,
  type SwarmError,
} from '../../../../common/base/errors.ts';
import { normalizePem, splitPemBundle } from '../../../../common/formats/pem.ts';
import type { Cluster, RootCA, RootRotation } from '../../../../proto/gen/swarm/objects.ts';
import type { CAConfig, ClusterSpec } from '../../../../proto/gen/swarm/specs.ts';
import { NodeRole } from '../../../../proto/gen/swarm/types.ts';
import { externalCasFor, signingRootOf } from './cluster-root.ts';
import { externalCaOf, type SignerComponents } from './external-ca.ts';
import { createRootCa, RootCa } from './root-ca.ts';
import { anchorValidity } from './trust-anchors.ts';
import { createCertificateRequest, importSigningKey, requestOfRoot } from './x509.ts';

const MIN_ROOT_VALIDITY_MS = 365 * 24 * 3_600_000;

/**
 * The root of `cluster` once it has `spec`; undefined when that asks for nothing new. A new root
 * begins a rotation, in place of one that may be under way; the current root, given again, ends it.
 * Throws SWM_INVALID_ARGUMENT for a root that cannot be used, and SWM_FAILED_PRECONDITION where
 * nobody could sign with it.
 */
export async function nextRootCa(
  components: SignerComponents,
  cluster: Cluster,
  spec: ClusterSpec,
): Promise<RootCA | undefined> {
  const { rootCa } = cluster;
  const config = spec.caConfig;
  if (!rootCa || !config) return undefined;
  const next = { ...cluster, spec };
  const lastForcedRotation = config.forceRotate || rootCa.lastForcedRotation;
  requireCertificateOfKey(config);
  if (config.signingCaCert.length === 0) {
    if (lastForcedRotation === rootCa.lastForcedRotation) {
      await requireSigner(components, cluster, next);
      return undefined;
    }
    const root = await createRootCa(components.clock.now());
    return { ...(await begun(components, next, root)), lastForcedRotation };
  }
  const root = await checkedRoot(components, next, config);
  return { ...(await withRoot(components, next, root)), lastForcedRotation };
}

export function requireCertificateOfKey({ signingCaCert, signingCaKey }: CAConfig): void {
  if (signingCaKey.length > 0 && signingCaCert.length === 0) {
    throw invalid('if a signing CA key is provided, the signing CA cert must also be provided');
  }
}

async function withRoot(
  components: SignerComponents,
  cluster: Cluster,
  root: RootCa,
): Promise<RootCA> {
  const rootCa = cluster.rootCa as RootCA;
  const caKey = Buffer.from(root.keyPem ?? '');
  const isRoot = (pem: Buffer | undefined) =>
    normalizePem(pem?.toString() ?? '') === root.certificatePem;
  if (isRoot(rootCa.caCert)) return { ...rootCa, caKey, rootRotation: undefined };
  const { rootRotation } = rootCa;
  if (rootRotation && isRoot(rootRotation.caCert)) {
    return { ...rootCa, rootRotation: { ...rootRotation, caKey } };
  }
  return begun(components, cluster, root);
}

/** A rotation from the current root, which every node trusts, whatever was under way. */
async function begun(
  components: SignerComponents,
  cluster: Cluster,
  next: RootCa,
): Promise<RootCA> {
  const rootRotation: RootRotation = {
    caCert: Buffer.from(next.certificatePem),
    caKey: Buffer.from(next.keyPem ?? ''),
    crossSignedCaCert: Buffer.from(await crossSigned(components, cluster, next)),
  };
  return { ...(cluster.rootCa as RootCA), rootRotation };
}

async function crossSigned(
  components: SignerComponents,
  cluster: Cluster,
  next: RootCa,
): Promise<string> {
  const { caCert, caKey } = cluster.rootCa as RootCA;
  const rootPem = caCert.toString();
  if (caKey.length > 0) {
    return new RootCa(rootPem, caKey.toString()).crossSign(
      next.certificatePem,
      components.clock.now(),
    );
  }
  if (next.keyPem === undefined) {
    throw failedPrecondition(
      'rotating from one external CA to a different external CA is not supported',
      'Rotate to an internal root CA first with "swarmctl ca --rotate", then to the new external CA.',
    );
  }
  const ca = externalCaOf(components, cluster, rootPem);
  if (!ca) throw noExternalCa('current');
  const csrPem = await requestOfRoot(next.certificatePem, next.keyPem);
  return ca.crossSign(csrPem, next.certificatePem);
}

/** Throws like `nextRootCa`. */
export async function checkedRoot(
  components: SignerComponents,
  cluster: Cluster,
  { signingCaCert, signingCaKey }: CAConfig,
): Promise<RootCa> {
  const certificatePem = normalizePem(signingCaCert.toString());
  const certificate = parseRoot(certificatePem);
  if (Date.parse(certificate.validTo) < components.clock.now() + MIN_ROOT_VALIDITY_MS) {
    throw invalid(`CA certificate expires too soon: at ${certificate.validTo}, within a year`);
  }
  if (anchorValidity(certificatePem).notBefore > components.clock.now()) {
    throw invalid(`CA certificate is not valid before ${certificate.validFrom}: check the clocks`);
  }
  const root = new RootCa(certificatePem, await checkedKey(certificate, signingCaKey.toString()));
  if (root.keyPem === undefined) await requireExternal(components, cluster, root, 'desired');
  return root;
}

function parseRoot(pem: string): X509Certificate {
  const [first, second] = splitPemBundle(pem);
  if (second) throw invalid('the desired CA certificate cannot contain multiple certificates');
  let certificate: X509Certificate;
  try {
    certificate = new X509Certificate(first ?? '');
  } catch {
    throw invalid('could not parse the desired CA certificate');
  }
  if (!certificate.ca) throw invalid('the desired CA certificate is not a CA certificate');
  if (!certificate.checkIssued(certificate) || !certificate.verify(certificate.publicKey)) {
    throw invalid(
      `the desired CA certificate was issued by ${certificate.issuer}; it must be a self-signed root`,
    );
  }
  return certificate;
}

/** PKCS #8; undefined without a key. */
async function checkedKey(root: X509Certificate, keyPem: string): Promise<string | undefined> {
  if (keyPem === '') return undefined;
  await importSigningKey(keyPem);
  const key = createPrivateKey(keyPem);
  if (!root.checkPrivateKey(key)) {
    throw invalid('the signing CA key does not match the signing CA certificate');
  }
  return key.export({ type: 'pkcs8', format: 'pem' }).toString();
}

/**
 * The swarm must be able to go on signing when `after` has taken the place of `before`. An external CA
 * is asked even where the swarm has a key, so one that cannot sign would keep everybody out.
 */
async function requireSigner(
  components: SignerComponents,
  before: Cluster,
  after: Cluster,
): Promise<void> {
  const { certificatePem, keyPem } = signingRootOf(after.rootCa);
  if (certificatePem === '') return;
  const [old, next] = [before, after].map((cluster) => externalCasFor(cluster, certificatePem));
  if (isDeepStrictEqual(old, next) || (next?.length === 0 && keyPem !== undefined)) return;
  const which = after.rootCa?.rootRotation ? 'next' : 'current';
  await requireExternal(components, after, new RootCa(certificatePem), which);
}

/** Has an external CA sign for a key that is thrown away: nothing less shows that it can. */
async function requireExternal(
  components: SignerComponents,
  cluster: Cluster,
  { certificatePem: rootPem }: RootCa,
  which: 'current' | 'next' | 'desired',
): Promise<void> {
  const ca = externalCaOf(components, cluster, rootPem);
  if (!ca) throw noExternalCa(which);
  const { csrPem } = await createCertificateRequest();
  const identity = { nodeId: 'probe', role: NodeRole.WORKER, clusterId: cluster.id };
  try {
    await ca.issue(csrPem, identity);
  } catch (error) {
    throw noExternalCa(which, errorMessage(error));
  }
}

function noExternalCa(which: string, reason?: string): SwarmError {
  const message = `there must be at least one valid, reachable external CA corresponding to the ${which} CA certificate`;
  return failedPrecondition(
    reason === undefined ? message : `${message}: ${reason}`,
    'Specify it with --external-ca protocol=cfssl,url=https://HOST/api/v1/cfssl/sign,cacert=FILE.',
  );
}
