import { TOMBSTONE_GC_DELAY_MS, TOMBSTONE_MS, TOMBSTONES_MAX } from './constants.ts';

interface Horizon {
  /** This node's entries with a lower version are void. */
  since: number;
  next?: { readonly since: number; readonly at: number };
  /** Deletions since the entries were last rewritten. */
  deletions: number;
  firstDeletionAt: number;
}

/**
 * Garbage-collects this node's tombstones, per network. A peer could replay a signed copy of a deleted entry
 * once its tombstone is gone, so tombstones never just expire. Instead the owner re-signs its live entries,
 * waits for them to spread, then declares all older versions void, tombstones included.
 */
export class TombstoneGc {
  readonly #startedAt: number;
  readonly #networks = new Map<string, Horizon>();

  constructor(now: number) {
    this.#startedAt = now;
  }

  /** Entries older than `version` are from an earlier membership of the network. */
  join(networkId: string, version: number, now: number): void {
    // After a daemon restart, peers keep using the old entries until they are rewritten.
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

  /** The networks whose entries are due to be rewritten. */
  due(now: number): string[] {
    const isDue = (horizon: Horizon) =>
      horizon.next === undefined &&
      (horizon.deletions >= TOMBSTONES_MAX ||
        (horizon.deletions > 0 && now - horizon.firstDeletionAt >= TOMBSTONE_MS));
    return [...this.#networks].filter(([, horizon]) => isDue(horizon)).map(([id]) => id);
  }

  /** Records that all live entries were rewritten with `version` or higher. */
  renewed(networkId: string, version: number, now: number): void {
    const horizon = this.#networks.get(networkId);
    if (!horizon) return;
    horizon.next = { since: version, at: now + TOMBSTONE_GC_DELAY_MS };
    horizon.deletions = 0;
  }

  /** Returns true if entries became void, which must be announced. */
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

  /** The lowest valid version for each network. */
  get since(): ReadonlyMap<string, number> {
    return new Map([...this.#networks].map(([networkId, { since }]) => [networkId, since]));
  }
}
