import type { SummaryDiff, SyncSummary } from '../../../proto/gen/swarm/gossip.ts';
import type { NetworkMembership } from '../tables/network-membership.ts';
import type { Tables } from '../tables/tables.ts';

/** The first step of anti-entropy: two nodes compare hash trees to find what is worth exchanging. */

/** Stands for the tree of announcements, where a network id is expected. */
const MEMBERS = '';

interface State {
  readonly membership: Pick<NetworkMembership, 'tree'>;
  readonly tables: Pick<Tables, 'joined' | 'treeOf'>;
}

/** What the rest of an exchange is limited to. */
export interface SyncScope {
  readonly networkIds: readonly string[];
  /** Empty for all. */
  readonly buckets: number[];
}

export function summarize({ membership, tables }: State): SyncSummary {
  const networks = tables.joined().flatMap((networkId) => {
    const tree = tables.treeOf(networkId);
    return tree ? [{ networkId, root: tree.root() }] : [];
  });
  return { membersRoot: membership.tree.root(), networks };
}

/** This node's buckets, for each tree that both nodes have and whose roots differ. */
export function diffOf({ membership, tables }: State, theirs: SyncSummary): SummaryDiff['trees'] {
  const roots = new Map(theirs.networks.map(({ networkId, root }) => [networkId, root]));
  roots.set(MEMBERS, theirs.membersRoot);
  return [...roots].flatMap(([networkId, root]) => {
    const tree = networkId === MEMBERS ? membership.tree : tables.treeOf(networkId);
    return !tree || tree.root().equals(root) ? [] : [{ networkId, buckets: tree.bucketHashes() }];
  });
}

/** Undefined if the two nodes agree. */
export function scopeOf({ membership, tables }: State, diff: SummaryDiff): SyncScope | undefined {
  const networkIds: string[] = [];
  const buckets = new Set<number>();
  for (const [networkId, theirs] of new Map(diff.trees.map((t) => [t.networkId, t.buckets]))) {
    const tree = networkId === MEMBERS ? membership.tree : tables.treeOf(networkId);
    const differing = tree?.differingBuckets(theirs) ?? [];
    for (const index of differing) buckets.add(index);
    if (differing.length > 0 && networkId !== MEMBERS) networkIds.push(networkId);
  }
  return buckets.size > 0 ? { networkIds, buckets: [...buckets] } : undefined;
}
