import type { ConfState, Entry, HardState } from 'raft-ts';
import { SwarmError } from '../../../common/base/errors.ts';
import * as is from '../../../common/system/storage/shape.ts';
import { StoredFormat } from '../../../common/system/storage/stored-format.ts';
import type { RaftMembership } from '../../../proto/gen/swarm/raft.ts';

/** The owner of the log. Written once, with the first entries. */
export interface LogIdentity {
  readonly raftId: number;
  readonly nodeId: string;
  /** The members at join time: the peers to contact until the log has a membership. */
  readonly joined?: RaftMembership;
}

/** Its version is that of the whole log: entries, hard state and snapshots. It is read first. */
export const LOG_FORMAT = new StoredFormat({
  versionField: 'format',
  shape: is.object<LogIdentity>({
    raftId: is.number,
    nodeId: is.string,
    joined: is.optional(is.opaque<RaftMembership>()),
  }),
});

/** A snapshot's metadata; its data is stored in `chunks` separate values. */
export interface SnapshotManifest {
  /** Key prefix of the chunks, unique within a log. */
  readonly id: string;
  readonly index: number;
  readonly term: number;
  readonly confState: ConfState;
  readonly membership: RaftMembership;
  readonly chunks: number;
  readonly bytes: number;
}

/** The validated state that a restart needs. */
export interface StoredLog {
  readonly identity: LogIdentity;
  readonly hardState: HardState;
  readonly snapshot: SnapshotManifest | undefined;
  /** Consecutive; may begin before the snapshot's index, never later than one after it. */
  readonly entries: readonly Entry[];
  /** The term of the entry before the first of `entries`. */
  readonly prevTerm: number;
}

export const IDENTITY_KEY = 'meta';
export const HARD_STATE_KEY = 'hard';
export const MANIFEST_KEY = 's/current';
export const PACKS = { gte: 'e/', lt: 'e0' };
export const SNAPSHOTS = { gte: 's/', lt: 's0' };

export function packKey(firstIndex: number): string {
  return `e/${String(firstIndex).padStart(16, '0')}`;
}

export function chunkKey(snapshotId: string, n: number): string {
  return `s/${snapshotId}/${String(n).padStart(8, '0')}`;
}

/** The id in a chunk's key. */
export function snapshotIdOf(key: string): string {
  return key.split('/')[1] ?? '';
}

export function toJson(record: object): Buffer {
  return Buffer.from(JSON.stringify(record));
}

export function fromJson<T>(bytes: Buffer): T {
  return JSON.parse(bytes.toString()) as T;
}

/** The error for a damaged log in `dir`. Damage is never repaired automatically. */
export function damagedLog(dir: string, what: string, cause?: unknown): SwarmError {
  return new SwarmError('SWM_DAMAGED', `The Raft log in ${dir} is damaged: ${what}`, {
    hint:
      'If other managers are running, make this node leave the swarm with --force, remove it there, and ' +
      'join again; if it is the only one, leave and run `swarmctl swarm recover` with a backup.',
    cause,
  });
}
