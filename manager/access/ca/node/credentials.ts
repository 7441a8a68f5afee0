import {
  type ChannelCredentials,
  experimental,
  credentials as grpcCredentials,
  type ServerCredentials,
} from '@grpc/grpc-js';
import { NodeRole } from '../../../../proto/gen/swarm/types.ts';
import { withHandshakeTimeout, withServerName } from '../../../rpc/grpc-internals.ts';
import { identityOfSubject, roleToOu, type Subject } from '../pki/identity.ts';
import type { NodeFiles } from '../pki/state-files.ts';
import { trustAnchors } from '../pki/trust-anchors.ts';

type CaListener = experimental.CaCertificateUpdateListener;
type IdentityListener = experimental.IdentityCertificateUpdateListener;

/** For TLS alone, which takes two round trips; a connection that does not begin it is closed. */
const HANDSHAKE_MS = 10_000;

/**
 * Feeds grpc-js the current certificate, key and roots. Listeners are swapped to new material without
 * being restarted; connections that stand keep what they were made with.
 */
export class CredentialSource implements experimental.CertificateProvider {
  #files: NodeFiles;
  #anchors: Buffer;
  readonly #caListeners = new Set<CaListener>();
  readonly #identityListeners = new Set<IdentityListener>();

  constructor(files: NodeFiles) {
    this.#files = files;
    this.#anchors = trustAnchors(files.rootCaPem);
  }

  update(files: NodeFiles): void {
    this.#files = files;
    this.#anchors = trustAnchors(files.rootCaPem);
    for (const listener of this.#caListeners) listener(this.#ca());
    for (const listener of this.#identityListeners) listener(this.#identity());
  }

  addCaCertificateListener(listener: CaListener): void {
    this.#caListeners.add(listener);
    // Not at once: grpc-js registers its own side of the listener after this call.
    queueMicrotask(() => listener(this.#ca()));
  }

  removeCaCertificateListener(listener: CaListener): void {
    this.#caListeners.delete(listener);
  }

  addIdentityCertificateListener(listener: IdentityListener): void {
    this.#identityListeners.add(listener);
    queueMicrotask(() => listener(this.#identity()));
  }

  removeIdentityCertificateListener(listener: IdentityListener): void {
    this.#identityListeners.delete(listener);
  }

  #ca() {
    return { caCertificate: this.#anchors };
  }

  #identity() {
    const { certificatePem, keyPem } = this.#files;
    return { certificate: Buffer.from(certificatePem), privateKey: Buffer.from(keyPem) };
  }
}

/**
 * Mutual TLS in which a client without a (trusted) certificate is let in as nobody: grpc-js then
 * gives an empty auth context, and the authorisation of each method decides.
 */
export function createServerCredentials(source: CredentialSource): ServerCredentials {
  // Here `false` is "request a certificate but do not demand one".
  const made = experimental.createCertificateProviderServerCredentials(source, source, false);
  return withHandshakeTimeout(made, HANDSHAKE_MS);
}

/** What a client wants of a server's certificate; '' where any will do. */
export interface WantedPeer {
  readonly role: NodeRole;
  /** '' before this node knows which cluster it is in. */
  readonly clusterId: string;
  readonly nodeId: string;
}

/** TLS with this node's certificate, to a server that is `wanted`. */
export function createClientCredentials(
  source: CredentialSource,
  wanted: WantedPeer,
): ChannelCredentials {
  const credentials = experimental.createCertificateProviderChannelCredentials(source, source, {
    checkServerIdentity: (_host, peer) => checkPeer(peer, wanted),
  });
  return withServerName(credentials, roleToOu(wanted.role));
}

/** TLS without a client certificate, to a manager that is verified against `rootCaPem`. */
export function anonymousCredentials(rootCaPem: string, clusterId = ''): ChannelCredentials {
  const wanted = { role: NodeRole.MANAGER, clusterId, nodeId: '' };
  const verified = grpcCredentials.createSsl(trustAnchors(rootCaPem), null, null, {
    checkServerIdentity: (_host, peer) => checkPeer(peer, wanted),
  });
  return withServerName(verified, roleToOu(NodeRole.MANAGER));
}

/**
 * What is wrong with a server that shows `certificate`, if anything. Nodes are known by their
 * certificates, not by host names or addresses.
 */
function checkPeer(
  certificate: { readonly subject: unknown },
  { role, clusterId, nodeId }: WantedPeer,
): Error | undefined {
  const identity = identityOfSubject(certificate.subject as Subject);
  if (!identity) return new Error('the server did not present a swarm node certificate');
  if (identity.role !== role) {
    return new Error(
      `the server was expected to be a ${roleToOu(role)} but is a ${roleToOu(identity.role)}`,
    );
  }
  if (clusterId !== '' && identity.clusterId !== clusterId) {
    return new Error(
      `the server was expected to be in cluster ${clusterId} but is in ${identity.clusterId}`,
    );
  }
  if (nodeId !== '' && identity.nodeId !== nodeId) {
    return new Error(`the server was expected to be node ${nodeId} but is ${identity.nodeId}`);
  }
  return undefined;
}
