import { TOMBSTONE_GC_DELAY_MS, TOMBSTONE_MS, TOMBSTONES_MAX } from './constants.ts';

interface Horizon {
  /** Rows of this node with a lower version count no more. */
  since: number;
  next?: { readonly since: number; readonly at: number };
  /** Deletions since the rows were last written anew. */
  deletions: number;
  firstDeletionAt: number;
}

/**
 * Until when this node's deletions must be remembered, for each of its networks. Somebody may keep a
 * genuine copy of a row that is gone, and bring it when all have forgotten that it is. So nobody forgets by
 * himself: after a while the node signs its living rows anew, and once they have spread it declares
 * everything older void, tombstones included.
 */
export class TombstoneGc {
  readonly #startedAt: number;
  readonly #networks = new Map<string, Horizon>();

  constructor(now: number) {
    this.#startedAt = now;
  }

  /** Rows from before `version` are those of an earlier time that this node had the network. */
  join(networkId: string, version: number, now: number): void {
    // After a restart of the daemon they are what the others go on with until they are written again.
    const settled = this.#startedAt + TOMBSTONE_GC_DELAY_MS;
    const horizon = { deletions: 0, firstDeletionAt: 0 };
    if (now >= settled) this.#networks.set(networkId, { ...horizon, since: version });
    else {
      const next = { since: version, at: settled };
      this.#networks.set(networkId, { ...horizon, since: 0, next });
    }
  }

  leave(networkId: string): void {
    this.#networks.delete(networkId);
  }

  noteDeletion(networkId: string, now: number): void {
    const horizon = this.#networks.get(networkId);
    if (!horizon) return;
    if (horizon.deletions === 0) horizon.firstDeletionAt = now;
    horizon.deletions += 1;
  }

  /** The networks on which this node's rows are to be written anew. */
  due(now: number): string[] {
    const isDue = (horizon: Horizon) =>
      horizon.next === undefined &&
      (horizon.deletions >= TOMBSTONES_MAX ||
        (horizon.deletions > 0 && now - horizon.firstDeletionAt >= TOMBSTONE_MS));
    return [...this.#networks].filter(([, horizon]) => isDue(horizon)).map(([id]) => id);
  }

  /** All living rows have been written anew, with `version` or higher. */
  renewed(networkId: string, version: number, now: number): void {
    const horizon = this.#networks.get(networkId);
    if (!horizon) return;
    horizon.next = { since: version, at: now + TOMBSTONE_GC_DELAY_MS };
    horizon.deletions = 0;
  }

  /** True when something became void: to be told to the others. */
  advance(now: number): boolean {
    let advanced = false;
    for (const horizon of this.#networks.values()) {
      if (!horizon.next || horizon.next.at > now) continue;
      horizon.since = horizon.next.since;
      delete horizon.next;
      advanced = true;
    }
    return advanced;
  }

  /** For each network the version from which on rows count. */
  get since(): ReadonlyMap<string, number> {
    return new Map([...this.#networks].map(([networkId, { since }]) => [networkId, since]));
  }
}
