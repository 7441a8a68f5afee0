import { randomBytes } from 'node:crypto';
import { groupBy } from '../../../../common/base/group-by.ts';
import { safeCount } from '../../../../common/base/safe-count.ts';
import { safeVersion } from '../../../../common/data/backups/safe-version.ts';
import type { BackupTags, StoredBackup } from '../../../../common/data/backups/stored-backup.ts';
import { DataVersion } from '../../../../proto/gen/swarm/volumes.ts';

/** The version of the tags and of the layout of the files. Other versions are left alone. */
const FORMAT_TAG = 'swarm-ts=1';

export interface SnapshotTags extends BackupTags {
  /** A repeated run has the same snapshot ID, but another pause. */
  readonly attempt: string;
  /** The regular files and directories that restic was given. */
  readonly entries: number;
  /** Without holes, and hard links once. */
  readonly diskBytes: number;
}

export interface CatalogEntry extends SnapshotTags, StoredBackup {
  /** False if restic left out files that it could not read. */
  readonly isWhole: boolean;
  readonly storedAtMs: number;
}

/** An element of `restic snapshots --json`. */
export interface ResticSnapshot {
  readonly id: string;
  readonly time: string;
  readonly tags?: readonly string[];
  readonly summary?: ResticSummary;
}

export interface ResticSummary {
  readonly backup_end?: string;
  readonly files_new: number;
  readonly dirs_new: number;
  readonly total_bytes_processed: number;
}

export const newAttempt = (): string => randomBytes(4).toString('hex');

export function formatTags(tags: SnapshotTags): string[] {
  const pairs: (readonly [string, string | number])[] = [
    ['volume', tags.volume],
    ['stack', tags.stack],
    ['cluster', tags.clusterId],
    ['node', tags.node ?? ''],
    ['series', tags.series ?? ''],
    ['trigger', tags.trigger ?? ''],
    ['snapshot', tags.snapshotId],
    ...tags.group.map((name) => ['group', name] as const),
    ['attempt', tags.attempt],
    ['entries', tags.entries],
    ['disk-bytes', tags.diskBytes],
    ['data', tags.version?.dataId ?? ''],
    [
      'version',
      tags.version
        ? Buffer.from(DataVersion.encode(tags.version).finish()).toString('base64url')
        : '',
    ],
  ];
  // restic splits tags at commas.
  const given = pairs.filter(([, value]) => value !== '');
  return [FORMAT_TAG, ...given.map(([key, value]) => `${key}=${encodeURIComponent(value)}`)];
}

/** Undefined for a snapshot that is not ours. */
export function entryOf(snapshot: ResticSnapshot): CatalogEntry | undefined {
  const { id, summary, tags, time } = snapshot;
  if (!tags?.includes(FORMAT_TAG) || !summary) return undefined;
  const values = new URLSearchParams(tags.join('&'));
  const text = (key: string) => values.get(key) ?? '';
  const entries = safeCount(Number(text('entries')));
  const trigger = text('trigger');
  return {
    id,
    clusterId: text('cluster'),
    snapshotId: text('snapshot'),
    volume: text('volume'),
    stack: text('stack'),
    group: values.getAll('group'),
    ...versionIn(text('version')),
    ...(text('node') && { node: text('node') }),
    ...(text('series') && { series: text('series') }),
    ...((trigger === 'manual' || trigger === 'schedule') && { trigger }),
    attempt: text('attempt'),
    entries,
    diskBytes: safeCount(Number(text('disk-bytes'))),
    takenAtMs: safeCount(Date.parse(time)),
    storedAtMs: safeCount(Date.parse(summary.backup_end ?? time)),
    bytes: safeCount(summary.total_bytes_processed),
    isWhole: summary.files_new + summary.dirs_new >= entries,
  };
}

export function isComplete(members: readonly CatalogEntry[]): boolean {
  const stored = new Set(members.map(({ volume }) => volume));
  return members.every(({ group }) => group.every((name) => stored.has(name)));
}

/** The whole backups of each snapshot, newest first. Attempts never mix: the last complete one wins. */
export function usableGroups(entries: readonly CatalogEntry[]): CatalogEntry[][] {
  const whole = entries
    .filter(({ isWhole }) => isWhole)
    .sort((a, b) => b.takenAtMs - a.takenAtMs || b.storedAtMs - a.storedAtMs);
  const snapshots = groupBy(whole, ({ clusterId, snapshotId }) => `${clusterId}/${snapshotId}`);
  return [...snapshots.values()].map((members) => {
    const attempts = [...groupBy(members, ({ attempt }) => attempt).values()];
    return attempts.find(isComplete) ?? attempts[0] ?? [];
  });
}

export function storedBackup(entry: CatalogEntry): StoredBackup {
  const { bytes, clusterId, group, id, snapshotId, stack, takenAtMs, version, volume } = entry;
  return {
    id,
    clusterId,
    snapshotId,
    volume,
    stack,
    group,
    takenAtMs,
    bytes,
    ...(version && { version }),
    ...(entry.node && { node: entry.node }),
    ...(entry.series && { series: entry.series }),
    ...(entry.trigger && { trigger: entry.trigger }),
  };
}

/** An unreadable version counts as none, which permits no expiry. */
function versionIn(tag: string): Pick<BackupTags, 'version'> {
  try {
    return tag ? { version: safeVersion(DataVersion.decode(Buffer.from(tag, 'base64url'))) } : {};
  } catch {
    return {};
  }
}
