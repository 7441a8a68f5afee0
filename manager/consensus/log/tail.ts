import {
  type ConfState,
  type Entry,
  ErrCompacted,
  ErrSnapshotTemporarilyUnavailable,
  ErrUnavailable,
  type HardState,
  type Snapshot,
  type Storage,
} from 'raft-ts';
import { unpooled } from '../../../common/base/unpooled.ts';
import { RaftMembership } from '../../../proto/gen/swarm/raft.ts';
import type { SnapshotManifest, StoredLog } from './records.ts';

const NO_CONF_STATE: ConfState = {
  voters: [],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
};

/** Approximate overhead of an entry in memory and in messages, in bytes. */
const ENTRY_OVERHEAD = 16;

/**
 * The part of the durable log that the core reads, in memory: the hot path never waits for the disk.
 * It changes only after the same change is on disk.
 *
 * Invariant: `#entries` are consecutive from `#first`; `#prevTerm` is the term of `#first - 1`.
 */
export class LogTail implements Storage {
  /** The value at startup: the core reads it only once. */
  readonly #hardState: HardState;
  #manifest: SnapshotManifest | undefined;
  #entries: Entry[] = [];
  #first = 1;
  #prevTerm = 0;
  #bytes = 0;
  #changedAt = 0;
  #snapshotWanted = false;

  constructor(log: StoredLog) {
    this.#hardState = log.hardState;
    this.#manifest = log.snapshot;
    this.#first = log.entries[0]?.index ?? (log.snapshot?.index ?? 0) + 1;
    this.#prevTerm = log.entries.length > 0 ? log.prevTerm : (log.snapshot?.term ?? 0);
    this.#push(log.entries);
  }

  get manifest(): SnapshotManifest | undefined {
    return this.#manifest;
  }

  /** Approximate memory of the entries. */
  get bytes(): number {
    return this.#bytes;
  }

  initialState(): { hardState: HardState; confState: ConfState } {
    return { hardState: this.#hardState, confState: this.#manifest?.confState ?? NO_CONF_STATE };
  }

  entries(lo: number, hi: number, maxSize: number): readonly Entry[] {
    if (lo < this.#first) throw new ErrCompacted();
    if (hi > this.lastIndex() + 1 || lo >= hi) throw new ErrUnavailable();
    const from = lo - this.#first;
    let to = from + 1;
    let size = sizeOf(this.#entries[from]!);
    while (to < hi - this.#first) {
      size += sizeOf(this.#entries[to]!);
      if (size > maxSize) break;
      to++;
    }
    return this.#entries.slice(from, to);
  }

  term(index: number): number {
    if (index < this.#first - 1) throw new ErrCompacted();
    if (index === this.#first - 1) return this.#prevTerm;
    const entry = this.#entries[index - this.#first];
    if (!entry) throw new ErrUnavailable();
    return entry.term;
  }

  lastIndex(): number {
    return this.#first + this.#entries.length - 1;
  }

  firstIndex(): number {
    return this.#first;
  }

  /**
   * A snapshot's data is its membership; the state follows in chunks, from disk. A snapshot that
   * predates the last membership change is useless to a member that the change added.
   */
  snapshot(): Snapshot {
    const manifest = this.#manifest;
    if (!manifest || manifest.index < this.#changedAt) {
      this.#snapshotWanted = true;
      throw new ErrSnapshotTemporarilyUnavailable();
    }
    const { confState, index, term } = manifest;
    const data = RaftMembership.encode(manifest.membership).finish();
    return { metadata: { confState, index, term }, data };
  }

  /** Records that the entry at `index` changed the membership. */
  setChangedAt(index: number): void {
    this.#changedAt = index;
  }

  /** Whether the core asked for a newer snapshot since the last call. */
  takeSnapshotWanted(): boolean {
    const wanted = this.#snapshotWanted;
    this.#snapshotWanted = false;
    return wanted;
  }

  /** Truncates the log from the first new index on, then appends. */
  append(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    const keep = entries[0]!.index - this.#first;
    if (keep < 0 || keep > this.#entries.length) {
      const range = `[${this.#first}, ${this.lastIndex()}]`;
      throw new Error(`Entry ${entries[0]!.index} cannot follow the log ${range}.`);
    }
    for (const cut of this.#entries.splice(keep)) this.#bytes -= sizeOf(cut);
    this.#push(entries);
  }

  /** Records a newer snapshot of this log's state. */
  setSnapshot(manifest: SnapshotManifest): void {
    this.#manifest = manifest;
  }

  /** Replaces the log with a snapshot from the leader. */
  reset(manifest: SnapshotManifest): void {
    this.#manifest = manifest;
    this.#entries = [];
    this.#bytes = 0;
    this.#first = manifest.index + 1;
    this.#prevTerm = manifest.term;
  }

  /** Forgets the entries up to `index`, at most those the snapshot covers. */
  compact(index: number): void {
    if (index < this.#first) return;
    this.#prevTerm = this.term(index);
    const dropped = this.#entries.splice(0, index - this.#first + 1);
    for (const entry of dropped) this.#bytes -= sizeOf(entry);
    this.#first = index + 1;
  }

  /** The lowest index such that the entries above it take at most `bytes`. */
  indexWithin(bytes: number): number {
    let left = bytes;
    for (let i = this.#entries.length - 1; i >= 0; i--) {
      left -= sizeOf(this.#entries[i]!);
      if (left < 0) return this.#first + i;
    }
    return this.#first - 1;
  }

  #push(entries: readonly Entry[]): void {
    for (const entry of entries) {
      const { data } = entry;
      const isSlice = data && 2 * data.length < data.buffer.byteLength;
      this.#entries.push(isSlice ? { ...entry, data: unpooled(data) } : entry);
      this.#bytes += sizeOf(entry);
    }
  }
}

function sizeOf(entry: Entry): number {
  return ENTRY_OVERHEAD + (entry.data?.length ?? 0);
}
