import { roleToOu } from './identity.ts';
import type { AccessSubject, CertificateIdentity } from './types.ts';

/** Every release takes a certificate for a node's only if its OU is a node role, and these are not. */
const USER_OU = 'swarm-user';
const API_SERVER_OU = 'swarm-api';

/** The subject and extensions of a leaf certificate. Nothing but the key is taken from a CSR. */
export interface CertificateProfile {
  readonly commonName: string;
  readonly unit: string;
  readonly clusterId: string;
  /** Subject alternative names: DNS names and IP addresses. */
  readonly hosts: readonly string[];
  readonly usages: readonly ('serverAuth' | 'clientAuth')[];
}

export function nodeProfile({ nodeId, role, clusterId }: CertificateIdentity): CertificateProfile {
  const unit = roleToOu(role);
  const usages = ['serverAuth', 'clientAuth'] as const;
  return { commonName: nodeId, unit, clusterId, hosts: [unit, nodeId], usages };
}

export function accessProfile(
  subject: AccessSubject,
  { nodeId, clusterId }: Pick<CertificateIdentity, 'nodeId' | 'clusterId'>,
): CertificateProfile {
  if (subject.kind === 'user') {
    const commonName = subject.userId;
    return { commonName, unit: USER_OU, clusterId, hosts: [], usages: ['clientAuth'] };
  }
  const { hosts } = subject;
  return { commonName: nodeId, unit: API_SERVER_OU, clusterId, hosts, usages: ['serverAuth'] };
}

/** Whether `unit` is the OU of a certificate made from `accessProfile`. */
export function isAccessUnit(unit: unknown): boolean {
  return unit === USER_OU || unit === API_SERVER_OU;
}
