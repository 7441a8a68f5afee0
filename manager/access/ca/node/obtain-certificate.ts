import { createPublicKey, X509Certificate } from 'node:crypto';
import type { Client } from '@grpc/grpc-js';
import type { Clock } from '../../../../common/async/clock.ts';
import { failedPrecondition, SwarmError } from '../../../../common/base/errors.ts';
import { FEATURE_LEVEL, VERSION } from '../../../../common/base/version.ts';
import { INCOMPATIBLE_RELEASE, releaseName } from '../../../../common/cluster/feature-level.ts';
import { NodeCAService } from '../../../../proto/gen/swarm/ca.ts';
import { NodeSpec_Availability } from '../../../../proto/gen/swarm/specs.ts';
import { callUnary, targetOf } from '../../../rpc/unary.ts';
import { identityOfCertificate } from '../pki/identity.ts';
import { RootCa } from '../pki/root-ca.ts';
import type { NodeFiles } from '../pki/state-files.ts';
import { type CertificateRequest, createCertificateRequest } from '../pki/x509.ts';
import { expiredRenewalRequest } from '../signing/expired-certificate.ts';

const ISSUE_TIMEOUT_MS = 10_000;

export interface ObtainOptions {
  readonly clock: Pick<Clock, 'setTimer'>;
  /** Empty on renewal, when the client's certificate speaks for it. */
  readonly token?: string;
  readonly availability?: NodeSpec_Availability;
  /** Of the key that is to be certified, where it was asked for before; a new one by default. */
  readonly request?: CertificateRequest;
  readonly signal?: AbortSignal | undefined;
  /** Undoes the admission by a manager of an incompatible release. */
  readonly withdraw?: (files: NodeFiles) => Promise<void>;
}

/**
 * Has the manager behind `client` sign a key, and checks what comes back: signed by a root that
 * we trust (or that the manager, verified by it, says to trust now), for our key, for the node that
 * was announced. Throws SWM_FAILED_PRECONDITION when the manager is of an incompatible release.
 */
export async function obtainCertificate(
  client: Client,
  rootCaPem: string,
  options: ObtainOptions,
): Promise<NodeFiles> {
  const { csrPem, privateKeyPem } = options.request ?? (await createCertificateRequest());
  const { clock, signal, token = '', availability = NodeSpec_Availability.ACTIVE } = options;
  const { nodeId, certificate, rootCaBundle } = await callUnary(
    client,
    NodeCAService.issueNodeCertificate,
    { csr: Buffer.from(csrPem), token, availability, featureLevel: FEATURE_LEVEL },
    { clock, timeoutMs: ISSUE_TIMEOUT_MS, signal },
  );
  const files = {
    rootCaPem: rootCaBundle.toString() || rootCaPem,
    certificatePem: certificate.toString(),
    keyPem: privateKeyPem,
  };
  if (certificate.length === 0) {
    const certificatePem = options.withdraw && (await fetchSeparately(client, nodeId, options));
    if (certificatePem) await options.withdraw?.({ ...files, certificatePem });
    throw incompatibleManager(client);
  }
  checkIssued(files, nodeId);
  return files;
}

/** Exchanges the expired certificate in `files` for a new one. `client` presents no certificate. */
export async function exchangeExpiredCertificate(
  client: Client,
  files: NodeFiles,
  { clock, signal }: Pick<ObtainOptions, 'clock' | 'signal'>,
): Promise<NodeFiles> {
  const { csrPem, privateKeyPem } = await createCertificateRequest();
  const response = await callUnary(
    client,
    NodeCAService.renewExpiredCertificate,
    expiredRenewalRequest(files, csrPem),
    { clock, timeoutMs: ISSUE_TIMEOUT_MS, signal },
  );
  const renewed = {
    rootCaPem: response.rootCaBundle.toString(),
    certificatePem: response.certificate.toString(),
    keyPem: privateKeyPem,
  };
  checkIssued(renewed, identityOfCertificate(files.certificatePem).nodeId);
  return renewed;
}

/** As release 582bb62b does. If that manager only forwards, a newer leader removes the node and refuses. */
async function fetchSeparately(
  client: Client,
  nodeId: string,
  { clock, signal }: ObtainOptions,
): Promise<string | undefined> {
  const options = { clock, timeoutMs: ISSUE_TIMEOUT_MS, signal };
  return callUnary(client, NodeCAService.nodeCertificateStatus, { nodeId }, options).then(
    (response) => response.certificate?.certificate.toString(),
    () => undefined,
  );
}

function incompatibleManager(client: Client): SwarmError {
  return failedPrecondition(
    `this node (${VERSION}) cannot talk to the manager at ${targetOf(client)} or its leader ` +
      `(${releaseName(INCOMPATIBLE_RELEASE)}): their releases use different protocols`,
    'Upgrade all nodes of that swarm together.',
  );
}

/** Throws SWM_INTERNAL when the certificate is not the one asked for. */
function checkIssued(files: NodeFiles, nodeId: string): void {
  const refuse = (found: string) => {
    throw new SwarmError('SWM_INTERNAL', `the certificate that the manager issued ${found}`);
  };
  const certificate = new X509Certificate(files.certificatePem);
  if (!new RootCa(files.rootCaPem).signed(files.certificatePem)) {
    refuse('is not signed by the root CA of the cluster');
  }
  const ours = createPublicKey(files.keyPem);
  if (!certificate.publicKey.equals(ours)) refuse('is for a different key than the requested one');
  const found = identityOfCertificate(files.certificatePem).nodeId;
  if (found !== nodeId) refuse(`is for node ${found}, not for node ${nodeId}`);
}
