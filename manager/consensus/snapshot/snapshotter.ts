import type { ConfState } from 'raft-ts';
import type { Clock } from '../../../common/async/clock.ts';
import type { Logger } from '../../../common/log/logger.ts';
import type { RaftMembership } from '../../../proto/gen/swarm/raft.ts';
import type { LogDisk } from '../log/disk.ts';
import type { SnapshotManifest } from '../log/records.ts';
import type { LogTail } from '../log/tail.ts';
import type { StateMachine } from '../types.ts';
import type { SnapshotStore } from './store.ts';

export interface SnapshotterComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly disk: LogDisk;
  readonly tail: LogTail;
  readonly snapshots: SnapshotStore;
  readonly stateMachine: StateMachine;
}

export interface SnapshotPolicy {
  /** Entries between two snapshots. */
  readonly interval: number;
  /** Entries kept behind a snapshot, for followers that lag a little. */
  readonly keep: number;
}

export interface SnapshotterInit {
  readonly policy: SnapshotPolicy;
  /** Runs a job while nothing else writes to the disk. */
  readonly exclusive: <T>(job: () => Promise<T>) => Promise<T>;
  /** The first entry that a follower which keeps up still needs. */
  readonly neededFrom: () => number;
  readonly failed: (error: unknown) => void;
}

/** The state after applying the log up to `index`. */
export interface AppliedState {
  readonly index: number;
  readonly term: number;
  readonly confState: ConfState;
  readonly membership: RaftMembership;
}

/** A state, with the pieces that `StateMachine.restore` rebuilds it from. */
export interface Capture {
  readonly state: AppliedState;
  readonly pieces: AsyncIterable<Uint8Array>;
}

/** Log size that triggers a snapshot, once there are more entries than the policy keeps. */
const LOG_BYTES_MAX = 64 * 1024 * 1024;
/** Log size that triggers a snapshot regardless of entry count, because the log is in memory. */
const LOG_BYTES_HARD_MAX = 96 * 1024 * 1024;
/** Maximum bytes kept for followers beyond the policy. */
const KEEP_BYTES_MAX = 32 * 1024 * 1024;
/**
 * LevelDB compacts only after tens of MiB of writes, so deleted entries would dwarf a state below this
 * size. The snapshots of a larger one cause compactions by themselves.
 */
const VACUUM_BYTES_MAX = 8 * 1024 * 1024;

/** Takes snapshots in the background according to the policy, and compacts the log. */
export class Snapshotter {
  readonly #components: SnapshotterComponents;
  readonly #init: SnapshotterInit;
  #policy: SnapshotPolicy;
  #running: Promise<void> | undefined;

  constructor(components: SnapshotterComponents, init: SnapshotterInit) {
    this.#components = components;
    this.#init = init;
    this.#policy = init.policy;
  }

  setPolicy(policy: SnapshotPolicy): void {
    this.#policy = policy;
  }

  isDue(index: number): boolean {
    const { tail } = this.#components;
    const since = index - (tail.manifest?.index ?? 0);
    if (this.#running || since <= 0) return false;
    if (since >= this.#policy.interval || tail.bytes > LOG_BYTES_HARD_MAX) return true;
    return tail.bytes > LOG_BYTES_MAX && since > this.#policy.keep;
  }

  /** Call between two applies: it captures the state machine at that moment. */
  take(state: AppliedState): Promise<void> {
    if (this.#running) return this.#running;
    const pieces = this.#components.stateMachine.snapshot();
    this.#running = this.#write(state, pieces)
      .catch((error) => this.#init.failed(error))
      .finally(() => {
        this.#running = undefined;
      });
    return this.#running;
  }

  async #write(state: AppliedState, pieces: AsyncIterable<Uint8Array>): Promise<void> {
    const { snapshots, disk, tail, logger, clock } = this.#components;
    const begun = clock.monotonic();
    const held = snapshots.holdNew();
    try {
      const { chunks, bytes } = await snapshots.write(held.id, pieces);
      const manifest: SnapshotManifest = { id: held.id, ...state, chunks, bytes };
      const adopted = await this.#init.exclusive(() => this.#adopt(manifest));
      const ms = Math.round(clock.monotonic() - begun);
      if (adopted) logger.info({ index: state.index, bytes, chunks, ms }, 'snapshot taken');
    } finally {
      held.release();
    }
    await snapshots.collect(tail.manifest?.id ?? '');
    await this.#init.exclusive(() => disk.compact(tail.firstIndex() - 1));
    if ((tail.manifest?.bytes ?? 0) + tail.bytes <= VACUUM_BYTES_MAX) disk.vacuum();
  }

  async #adopt(manifest: SnapshotManifest): Promise<boolean> {
    const { disk, tail } = this.#components;
    // The leader may have sent a newer snapshot meanwhile.
    if (manifest.index <= (tail.manifest?.index ?? 0)) return false;
    await disk.write({ snapshot: manifest, sync: true });
    tail.setSnapshot(manifest);
    tail.compact(this.#compactTo(manifest.index));
    return true;
  }

  /** Keeps the entries that the policy requires, plus some for followers that are catching up. */
  #compactTo(index: number): number {
    const { tail } = this.#components;
    const byPolicy = index - this.#policy.keep;
    const needed = Math.max(this.#init.neededFrom() - 1, byPolicy - this.#policy.interval);
    const target = Math.max(Math.min(byPolicy, needed), tail.indexWithin(KEEP_BYTES_MAX));
    return Math.min(target, index);
  }
}
