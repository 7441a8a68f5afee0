import type { DataVersion } from '../../../proto/gen/swarm/volumes.ts';

/** What a repository records about a backup, besides its files. */
export interface BackupTags {
  readonly clusterId: string;
  /** The same for all volumes that shared a pause. */
  readonly snapshotId: string;
  /** Empty for the cluster's state. */
  readonly volume: string;
  /** The volume's owner at that time; empty for the admins. */
  readonly stack: string;
  /** All volumes of the snapshot. An interrupted run may have stored only some of them. */
  readonly group: readonly string[];
  /** Absent for the cluster's state, and for a backup of 0.3.0. */
  readonly version?: DataVersion | undefined;
  /** The hostname of the volume's node. Absent for a backup of 0.3.0. */
  readonly node?: string | undefined;
  /** Retention applies to each by itself: the hostname of a per-node copy, or `EXTRA_SERIES`. */
  readonly series?: string | undefined;
  /** Absent for a backup of 0.4.0 or earlier, which retention treats as manual. */
  readonly trigger?: BackupTrigger | undefined;
}

export type BackupTrigger = 'manual' | 'schedule';

/** The backups of the cluster's state that the backups of volumes cause. */
export const EXTRA_SERIES = 'extra';

export interface StoredBackup extends BackupTags {
  /** restic's snapshot ID. */
  readonly id: string;
  readonly takenAtMs: number;
  readonly bytes: number;
}
