import type { Retention } from '../../../proto/gen/swarm/protection.ts';
import type { KeptCopy } from '../../../proto/gen/swarm/volumes.ts';
import type { SnapshotRequest } from './snapshot.ts';
import type { BackupTags, StoredBackup } from './stored-backup.ts';

/** A target has two repositories, so that workers cannot decrypt the cluster's state. */
export type RepositoryKind = 'volumes' | 'cluster';

/** A node rejects a lower epoch of a run than it has seen, and aborts the call that is running. */
export interface RunRef {
  readonly id: string;
  readonly epoch: number;
  readonly nodeId: string;
}

export interface BackupJob extends RunRef, Pick<BackupTags, 'node' | 'series' | 'trigger'> {
  readonly clusterId: string;
  readonly snapshot: SnapshotRequest;
  /** By volume. */
  readonly stacks: Readonly<Record<string, string>>;
  readonly takenAtMs: number;
}

export interface RestoreJob extends RunRef {
  readonly volumes: readonly RestoredVolume[];
}

export interface RestoredVolume {
  readonly name: string;
  readonly backupId: string;
  /** The owner of a volume that the restore creates. */
  readonly stack: string;
  /** The new name of the data that it replaces. If empty, a volume with files is an error. */
  readonly keptAs: string;
}

export interface Expiry {
  readonly clusterId: string;
  /** Empty for the cluster's state. */
  readonly volumes: readonly string[];
  readonly keep: Retention;
  /** Those of the volumes whose last full backup need not stay. */
  readonly mayShrink?: readonly string[];
  /** See `ScheduleStatus.dismissed`. */
  readonly dismissed?: readonly KeptCopy[];
  /** The IDs of backups that a user has named for removal, of any cluster. */
  readonly named?: readonly string[];
}

export interface ExpiryResult {
  readonly expired: readonly StoredBackup[];
  /** The backups that stay in spite of the retention, because no other has their data. */
  readonly kept: readonly KeptCopy[];
}
