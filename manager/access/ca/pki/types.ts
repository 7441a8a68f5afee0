import type { ChannelCredentials, ServerCredentials } from '@grpc/grpc-js';
import type { NodeRole } from '../../../../proto/gen/swarm/types.ts';

/** Who a certificate says its bearer is: CN, OU and O. */
export interface CertificateIdentity {
  readonly nodeId: string;
  readonly role: NodeRole;
  readonly clusterId: string;
}

/** The holder of a certificate that gives no access to the ports between nodes. */
export type AccessSubject =
  | { readonly kind: 'user'; readonly userId: string; readonly validityMs: number }
  | { readonly kind: 'server'; readonly hosts: readonly string[] };

/**
 * The certificate, key and trusted roots of this node, kept in its state directory, renewed by
 * itself. gRPC credentials made from it follow the current certificate.
 */
export interface SecurityConfigApi {
  readonly identity: CertificateIdentity;
  readonly rootCaPem: string;
  readonly certificatePem: string;
  /** When the current certificate ends, milliseconds since the epoch. */
  readonly notAfter: number;
  /** Mutual TLS, with clients that have no certificate let in (for the CA service alone). */
  serverCredentials(): ServerCredentials;
  /** Accepts only a server of `role` in this cluster, and only the node `nodeId` when given. */
  clientCredentials(role: NodeRole, nodeId?: string): ChannelCredentials;
  /** Asks a manager for a new certificate now, e.g. after the role changed. */
  renew(): Promise<void>;
  /** Called after the certificate or the roots changed. */
  onChange(listener: () => void): () => void;
}
