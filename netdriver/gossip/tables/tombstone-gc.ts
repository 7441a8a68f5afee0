import { TOMBSTONE_GC_DELAY_MS, TOMBSTONE_MS, TOMBSTONES_MAX } from '../constants.ts';

interface GcState {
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
  readonly #networks = new Map<string, GcState>();

  constructor(now: number) {
    this.#startedAt = now;
  }

  /** Entries older than `version` are from an earlier membership of the network. */
  join(networkId: string, version: number, now: number): void {
    // After a daemon restart, peers keep using the old entries until they are rewritten.
    const settled = this.#startedAt + TOMBSTONE_GC_DELAY_MS;
    const state = { deletions: 0, firstDeletionAt: 0 };
    if (now >= settled) this.#networks.set(networkId, { ...state, since: version });
    else {
      const next = { since: version, at: settled };
      this.#networks.set(networkId, { ...state, since: 0, next });
    }
  }

  leave(networkId: string): void {
    this.#networks.delete(networkId);
  }

  noteDeletion(networkId: string, now: number): void {
    const state = this.#networks.get(networkId);
    if (!state) return;
    if (state.deletions === 0) state.firstDeletionAt = now;
    state.deletions += 1;
  }

  /** The networks whose entries are due to be rewritten. */
  due(now: number): string[] {
    const isDue = (state: GcState) =>
      state.next === undefined &&
      (state.deletions >= TOMBSTONES_MAX ||
        (state.deletions > 0 && now - state.firstDeletionAt >= TOMBSTONE_MS));
    return [...this.#networks].filter(([, state]) => isDue(state)).map(([id]) => id);
  }

  /** Records that all live entries were rewritten with `version` or higher. */
  renewed(networkId: string, version: number, now: number): void {
    const state = this.#networks.get(networkId);
    if (!state) return;
    state.next = { since: version, at: now + TOMBSTONE_GC_DELAY_MS };
    state.deletions = 0;
  }

  /** Returns true if entries became void, which must be announced. */
  advance(now: number): boolean {
    let advanced = false;
    for (const state of this.#networks.values()) {
      if (!state.next || state.next.at > now) continue;
      state.since = state.next.since;
      delete state.next;
      advanced = true;
    }
    return advanced;
  }

  /** The lowest valid version for each network. */
  get since(): ReadonlyMap<string, number> {
    return new Map([...this.#networks].map(([networkId, { since }]) => [networkId, since]));
  }
}
