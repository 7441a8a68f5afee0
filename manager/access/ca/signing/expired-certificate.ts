import { sign, verify, X509Certificate } from 'node:crypto';
import { forbidden, SwarmError } from '../../../../common/base/errors.ts';
import type { RenewExpiredCertificateRequest } from '../../../../proto/gen/swarm/ca.ts';
import type { Cluster, Node } from '../../../../proto/gen/swarm/objects.ts';
import { NodeRole, NodeState } from '../../../../proto/gen/swarm/types.ts';
import { EARLIEST_PLAUSIBLE_TIME, isValidAt, validityOf } from '../pki/clock-skew.ts';
import { trustBundleOf } from '../pki/cluster-root.ts';
import { identityOfCertificate } from '../pki/identity.ts';
import { RootCa } from '../pki/root-ca.ts';
import type { NodeFiles } from '../pki/state-files.ts';

const DAY_MS = 24 * 3_600_000;
/** How long after its expiry a certificate can still be exchanged for a new one. */
export const RENEWAL_GRACE_MS = 180 * DAY_MS;

/** Keeps a signature that the key made for another purpose from counting as proof. */
const SIGNATURE_CONTEXT = Buffer.from('swarm-ts expired certificate renewal\0');

/** The signature covers the CSR, so a replay yields only a certificate for the same new key. */
export function expiredRenewalRequest(
  { certificatePem, keyPem }: NodeFiles,
  csrPem: string,
): RenewExpiredCertificateRequest {
  const csr = Buffer.from(csrPem);
  const signature = sign('sha256', Buffer.concat([SIGNATURE_CONTEXT, csr]), keyPem);
  return { csr, certificate: Buffer.from(certificatePem), signature };
}

/**
 * The ID of the node that sent `request`. Throws SWM_PERMISSION_DENIED unless this swarm issued the
 * certificate and its key signed the request.
 */
export function authenticateRenewal(
  request: RenewExpiredCertificateRequest,
  cluster: Cluster,
): string {
  const nodeId = provenNodeId(request, cluster);
  if (nodeId !== undefined) return nodeId;
  throw forbidden(
    'the certificate was not issued by the current root CA of this swarm, or the request is not signed with its key',
  );
}

/**
 * Throws SWM_PERMISSION_DENIED after the grace period, and for a superseded worker certificate of a node
 * that is a manager now. Any other superseded certificate gets SWM_UNAVAILABLE until its node is down:
 * the response to a renewal may have been lost, or the swarm restored from a backup.
 */
export function requireRenewable(certificatePem: string, node: Node, now: number): void {
  const { notBefore } = validityOf(certificatePem);
  if (isPastGrace(certificatePem, node, now)) {
    throw forbidden(
      `the certificate of node ${node.id} expired more than ${RENEWAL_GRACE_MS / DAY_MS} days ago, which is the grace period for renewal`,
    );
  }
  const latest = node.certificate?.certificate.toString() ?? '';
  if (latest === '' || latest === certificatePem) return;
  const latestValidity = validityOf(latest);
  const isPromoted =
    node.role === NodeRole.MANAGER &&
    identityOfCertificate(certificatePem).role !== NodeRole.MANAGER;
  if (isPromoted && latestValidity.notBefore > notBefore) {
    throw forbidden(
      `node ${node.id} is a manager, and this worker certificate is not its latest`,
      'Demote the node, and promote it again once it is ready.',
    );
  }
  // A node without a description has never registered.
  const mayBeConnected = node.description !== undefined && node.status?.state !== NodeState.DOWN;
  if (mayBeConnected && isValidAt(latestValidity, now)) {
    const message = `node ${node.id} is not down, and has a newer certificate`;
    throw new SwarmError('SWM_UNAVAILABLE', message);
  }
}

/** The grace period shuts out nodes that were long absent, not those that a slow clock certified. */
export function isPastGrace(certificatePem: string, node: Node, now: number): boolean {
  const { notBefore, notAfter } = validityOf(certificatePem);
  if (now <= notAfter + RENEWAL_GRACE_MS) return false;
  if (node.certificate?.certificate.toString() !== certificatePem || !node.description) return true;
  const { state, since } = node.status ?? {};
  if (state === NodeState.READY) return false;
  const isLongDown = state === NodeState.DOWN && now > Number(since ?? 0) + RENEWAL_GRACE_MS;
  return isLongDown || notBefore >= EARLIEST_PLAUSIBLE_TIME;
}

function provenNodeId(
  { certificate, csr, signature }: RenewExpiredCertificateRequest,
  cluster: Cluster,
): string | undefined {
  const pem = certificate.toString();
  const roots = new RootCa(trustBundleOf(cluster.rootCa).toString());
  try {
    if (!roots.signedChain(pem)) return undefined;
    const { nodeId, clusterId } = identityOfCertificate(pem);
    const signed = Buffer.concat([SIGNATURE_CONTEXT, csr]);
    const isProven = verify('sha256', signed, new X509Certificate(pem).publicKey, signature);
    return isProven && clusterId === cluster.id ? nodeId : undefined;
  } catch {
    // A malformed certificate proves nothing.
    return undefined;
  }
}
