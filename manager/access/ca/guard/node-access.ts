import { X509Certificate } from 'node:crypto';
import { NodeRole } from '../../../../proto/gen/swarm/types.ts';
import type { Commit, ReadTx, Store } from '../../../store/types.ts';

/** A node's access according to the local store; the role in its certificate may be stale. */
export type NodeAccess = 'manager' | 'worker' | 'removed' | 'unknown';

export interface NodeAccessSource {
  /** Undefined while the store has no cluster: then only certificates are checked. */
  of(nodeId: string): NodeAccess | undefined;
  /** The node's latest certificate in the store, as PEM; '' if there is none. */
  certificateOf(nodeId: string): string;
  /**
   * Resolves when the store has applied everything committed before this call; rejects when there
   * is no leader. Call it when the store contradicts a certificate, because the store may lag.
   */
  catchUp(): Promise<void>;
}

export function nodeAccessIn(
  tx: ReadTx,
  clusterId: string,
  nodeId: string,
): NodeAccess | undefined {
  const cluster = tx.get('cluster', clusterId);
  if (!cluster) return undefined;
  if (Object.hasOwn(cluster.blacklistedCertificates, nodeId)) return 'removed';
  const node = tx.get('node', nodeId);
  if (!node) return 'unknown';
  return node.role === NodeRole.MANAGER ? 'manager' : 'worker';
}

/**
 * Whether a certificate valid from `validFrom` is newer than the node's stored one. If so, the
 * store lags and the certificate has the more recent role.
 */
export function isNewerThanStore(
  validFrom: string,
  { certificateOf }: NodeAccessSource,
  nodeId: string,
): boolean {
  const known = certificateOf(nodeId);
  return known === '' || Date.parse(validFrom) > Date.parse(new X509Certificate(known).validFrom);
}

/** Calls `listener` after each commit that may have revoked a node's access. */
export function onAccessRevoked(store: Pick<Store, 'subscribe'>, listener: () => void): () => void {
  return store.subscribe((commit) => {
    if (mayTakeRights(commit)) listener();
  });
}

function mayTakeRights({ changes, restored }: Commit): boolean {
  if (restored) return true;
  return changes.some((change) => {
    if (change.kind === 'cluster') return true;
    if (change.kind !== 'node') return false;
    return change.type === 'remove' || (change.type === 'update' && isDemotion(change));
  });
}

function isDemotion({ object, old }: { object: { role: NodeRole }; old: { role: NodeRole } }) {
  return old.role === NodeRole.MANAGER && object.role !== NodeRole.MANAGER;
}
