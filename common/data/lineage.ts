// Whether one copy of a volume contains another's writes. See docs/internals/volumes.md#lineage.

import {
  type DataSize,
  type DataVersion,
  type Lineage,
  KeptCopy_Reason as Reason,
  type VolumeStamp,
} from '../../proto/gen/swarm/volumes.ts';
import { VOLUME_RECORD_LIMITS } from '../limits/volume-records.ts';

export const LINEAGE_FEATURE_LEVEL = 4;

/** Like `DataVersion`, which stamps, standby copies and backups all carry. */
export interface CopyVersion {
  readonly dataId: string;
  readonly generation: number;
  readonly lineage?: Lineage | undefined;
}

export const NO_SIZE: DataSize = { files: 0, bytes: 0 };
/** A clean shutdown removes a lock file or a journal or two. */
const TRANSIENT_FILES = 2;

export function dataVersionOf({ id, generation, lineage }: VolumeStamp): DataVersion {
  return { dataId: id, generation, lineage };
}

/** Whether `a` grew out of the snapshot `b`. */
export function descends(a: CopyVersion, b: CopyVersion): 'yes' | 'no' | 'unknown' {
  if (!a.dataId || !b.dataId) return 'unknown';
  if (a.dataId !== b.dataId) return 'no';
  if (!b.lineage) return a.generation < b.generation ? 'no' : 'unknown';
  if (!a.lineage) return a.generation > b.generation ? 'unknown' : 'no';
  const { branches, snapshots } = a.lineage;
  const count = b.lineage.snapshots;
  if (count > snapshots) return 'no';
  const branch = branches.findLast(({ first }) => first <= count);
  if (!branch) return 'unknown';
  return branch.id === b.lineage.branches.at(-1)?.id ? 'yes' : 'no';
}

/** Whether `home` is an earlier state than `known`. A user's restore or adoption raises the generation, and is not. */
export function isBehind(home: CopyVersion, known: CopyVersion): boolean {
  if (home.dataId !== known.dataId || home.generation > known.generation) return false;
  return home.generation < known.generation || descends(home, known) === 'no';
}

/** Whether `later` grew out of `copy`, and has lost most of its files or bytes on the way. */
export function wasEmptiedSince(later: CopyVersion, copy: CopyVersion): boolean {
  return (
    (later.lineage?.lastFull ?? 0) >= (copy.lineage?.snapshots ?? Infinity) &&
    grewOutOf(later, copy)
  );
}

/** Like `descends`, but also across a restore that gave the data a new ID. */
export function grewOutOf(later: CopyVersion, copy: CopyVersion): boolean {
  return descends({ ...later, dataId: copy.dataId }, copy) === 'yes';
}

/** Why `successor` may not take the place of `copy`; undefined if it may. */
export function reasonToKeep(
  copy: CopyVersion,
  successor: CopyVersion,
  mayShrink = false,
): Reason | undefined {
  const answer = descends(successor, copy);
  if (answer !== 'yes') return answer === 'no' ? Reason.DIVERGED : Reason.UNKNOWN;
  return !mayShrink && wasEmptiedSince(successor, copy) ? Reason.EMPTIED : undefined;
}

/**
 * Whether `later` takes the place of `kept` as the one full copy of an emptied volume. A smaller one may
 * be what an application put into the empty volume.
 */
export function isAsFull(later: CopyVersion, kept: CopyVersion): boolean {
  const [a, b] = [later.lineage?.size ?? NO_SIZE, kept.lineage?.size ?? NO_SIZE];
  return a.files >= b.files && a.bytes >= b.bytes;
}

/** A size without `bytes` is judged by its files. */
export function hasLostMost(now: Partial<DataSize> & { files: number }, before: DataSize): boolean {
  const isNotable = now.files === 0 || before.files - now.files > TRANSIENT_FILES;
  return (isNotable && now.files * 2 < before.files) || (now.bytes ?? Infinity) * 2 < before.bytes;
}

/** Notes a loss since the last snapshot. The same object if there is none. */
export function withMeasured(lineage: Lineage, size: Parameters<typeof hasLostMost>[0]): Lineage {
  if (!hasLostMost(size, lineage.peak ?? NO_SIZE)) return lineage;
  return { ...lineage, lastFull: lineage.snapshots, peak: NO_SIZE };
}

/**
 * Scales the peak to a `copy` that allocates less than its `original`, since preallocated space
 * becomes holes. A loss that the original already had stays detectable.
 */
export function withScaledPeak(lineage: Lineage, original: DataSize, copy: DataSize): Lineage {
  const { peak } = lineage;
  if (!peak || copy.bytes >= original.bytes || hasLostMost(original, peak)) return lineage;
  const bytes = Math.floor(peak.bytes * (copy.bytes / original.bytes));
  return { ...lineage, peak: { ...peak, bytes } };
}

/** After one more snapshot, which continues or begins the branch `branchId`. An export has no `size`. */
export function withSnapshot(
  lineage: Lineage | undefined,
  {
    branchId,
    size,
    takenAtMs,
  }: { branchId: string; size: DataSize | undefined; takenAtMs: number },
): Lineage {
  const before = lineage && size ? withMeasured(lineage, size) : lineage;
  const { snapshots = 0, branches = [], peak = NO_SIZE, lastFull = 0 } = before ?? {};
  const { files, bytes } = size ?? NO_SIZE;
  const added = branches.at(-1)?.id === branchId ? [] : [{ id: branchId, first: snapshots + 1 }];
  return {
    snapshots: snapshots + 1,
    branches: [...branches, ...added].slice(-VOLUME_RECORD_LIMITS.branches.max),
    size: size ? { files, bytes } : (before?.size ?? NO_SIZE),
    peak: { files: Math.max(peak.files, files), bytes: Math.max(peak.bytes, bytes) },
    lastFull,
    takenAtMs: Math.floor(takenAtMs),
  };
}

/** Whether a deletion may be under way, whose end would show a loss. */
export function isShrinking(now: DataSize, before: DataSize): boolean {
  return (
    (now.files <= before.files * 0.99 && now.files < before.files) || now.bytes < before.bytes * 0.9
  );
}
