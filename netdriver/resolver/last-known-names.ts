import type { NamedEndpoint } from './name-table.ts';
import type { EndpointGroup } from './network-names.ts';

/** The first sync is with one peer: the entries of the others may come later. */
const SYNC_GRACE_MS = 3_000;
/** Longer than the failure detector of a new daemon takes to notice a node that is down. */
const ALIVE_GRACE_MS = 15_000;

export interface GossipProgress {
  /** Monotonic. */
  readonly now: number;
  readonly isSynced: boolean;
  readonly silent: ReadonlySet<string>;
  /** The nodes whose entries for the network have arrived. */
  readonly heard: ReadonlySet<string>;
}

/** The endpoints of an overlay that the previous daemon knew, until gossip has replaced them. */
export class LastKnownNames {
  readonly #groups: Map<string, readonly NamedEndpoint[]>;
  #syncedAt: number | undefined;
  #isPastGrace = false;

  constructor(groups: readonly EndpointGroup[] = []) {
    this.#groups = new Map(groups.map(({ id, endpoints }) => [id, endpoints]));
  }

  get isEmpty(): boolean {
    return this.#groups.size === 0;
  }

  groups(): Iterable<string> {
    return this.#groups.keys();
  }

  /** After the sync, only endpoints of silent nodes are left. They yield to any other task of their service. */
  merge(group: string, live: readonly NamedEndpoint[]): readonly NamedEndpoint[] {
    const known = this.#groups.get(group);
    if (!known) return live;
    if (this.#isPastGrace && live.some(({ unready }) => !unready)) return live;
    const addresses = new Set(live.map(({ ip }) => ip));
    return [...live, ...known.filter(({ ip }) => !addresses.has(ip))];
  }

  /** Drops what gossip has replaced. Returns the groups that may have changed. */
  expire({ now, isSynced, silent, heard }: GossipProgress): string[] {
    if (!isSynced) return [];
    this.#syncedAt ??= now;
    const elapsed = now - this.#syncedAt;
    if (elapsed < SYNC_GRACE_MS) return [];
    const isKept = ({ nodeId = '' }: NamedEndpoint) =>
      !heard.has(nodeId) && (silent.has(nodeId) || elapsed < ALIVE_GRACE_MS);
    const changed: string[] = [];
    for (const [group, endpoints] of this.#groups) {
      const kept = endpoints.filter(isKept).map((endpoint) => ({ ...endpoint, retiring: true }));
      if (!this.#isPastGrace || kept.length < endpoints.length) changed.push(group);
      if (kept.length > 0) this.#groups.set(group, kept);
      else this.#groups.delete(group);
    }
    this.#isPastGrace = true;
    return changed;
  }
}
