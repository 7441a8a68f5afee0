import { X509Certificate } from 'node:crypto';
import { NodeRole } from '../../proto/gen/swarm/types.ts';
import type { Commit, ReadTx, Store } from '../store/types.ts';

/** What the store of this manager says of a node: a certificate only says what was once so. */
export type NodeAccess = 'manager' | 'worker' | 'removed' | 'unknown';

export interface NodeAccessSource {
  /** Undefined while this manager has no cluster in its store: then certificates alone count. */
  of(nodeId: string): NodeAccess | undefined;
  /** The last certificate of the node that this store knows, PEM; '' without one. */
  certificateOf(nodeId: string): string;
  /**
   * Resolves when the store has all that was committed before this call; rejects when there is no
   * leader. To be asked where the store contradicts a certificate: it may lag.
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
 * Whether a node got the certificate that is valid from `validFrom` after all that the store knows of it:
 * then the store lags, and the role in that certificate is newer than the one here.
 */
export function isNewerThanStore(
  validFrom: string,
  { certificateOf }: NodeAccessSource,
  nodeId: string,
): boolean {
  const known = certificateOf(nodeId);
  return known === '' || Date.parse(validFrom) > Date.parse(new X509Certificate(known).validFrom);
}

/** Calls `listener` after each commit by which a node may have lost rights. */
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
