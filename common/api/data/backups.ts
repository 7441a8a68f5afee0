/** Only in requests. */
export interface TargetCredentialsObject {
  readonly AccessKeyID?: string;
  readonly SecretAccessKey?: string;
  readonly Region?: string;
  readonly CACertificate?: string;
  readonly SSHKey?: string;
  readonly KnownHosts?: string;
}

/** Everything that opens a target. */
export interface TargetAccess {
  readonly Address: string;
  readonly Password: string;
  readonly Credentials: TargetCredentialsObject;
}

/** When the cluster's own state is backed up. */
export interface ClusterBackupPolicy {
  /** A cron expression; empty for manual backups only. */
  readonly Schedule: string;
  readonly TimeZone: string;
  /** Such as `daily=7,weekly=4`; empty to keep all. */
  readonly Keep: string;
}

export interface BackupTargetCreateRequest extends TargetAccess {
  readonly Name: string;
  readonly Cluster?: ClusterBackupPolicy;
}

/** An absent field keeps its value. */
export interface BackupTargetUpdateRequest {
  readonly Credentials?: TargetCredentialsObject;
  readonly Cluster?: ClusterBackupPolicy;
}

export interface BackupTargetResult {
  readonly ID: string;
  /** False if the repository existed. */
  readonly Initialized: boolean;
  readonly Warnings: readonly string[];
}

export interface BackupTargetObject {
  readonly ID: string;
  readonly Name: string;
  readonly CreatedAt: string;
  readonly Address: string;
  readonly Cluster: ClusterBackupPolicy;
  readonly LastClusterBackupAt?: string;
  /** Of the last backup of the cluster's state. */
  readonly Error?: string;
}

/** A backup in a target's repository. */
export interface BackupObject {
  /** restic's snapshot ID. */
  readonly ID: string;
  readonly Target: string;
  /** Empty for the cluster's state. */
  readonly Volume: string;
  readonly Stack: string;
  readonly ClusterID: string;
  readonly OtherCluster: boolean;
  /** The same for all volumes that shared a pause. */
  readonly SnapshotID: string;
  readonly Group: readonly string[];
  /** False if the repository lacks another volume of the snapshot. */
  readonly Complete: boolean;
  readonly CreatedAt: string;
  readonly Size: number;
  /** The hostname whose copy of a per-node volume it is. */
  readonly Node?: string;
  /** Of the volume's stamp; empty for the cluster's state, and for a backup of 0.3.0. */
  readonly DataID: string;
  /** Absent for a backup of 0.4.0 or earlier. */
  readonly Trigger?: 'manual' | 'schedule' | undefined;
  /** While a manual backup outlasts the retention: when that ends. */
  readonly KeptUntil?: string | undefined;
  /** Why no retention removes it. */
  readonly Kept?: BackupKeptReason | undefined;
  /** The volume that now has the name has another data ID. */
  readonly EarlierVolume?: boolean | undefined;
}

export type BackupKeptReason = 'diverged' | 'unknown' | 'emptied';

export interface BackupRemovalRequest {
  readonly Target?: string;
  /** Or their prefixes. */
  readonly IDs: readonly string[];
  /** Although one is the newest of its volume. */
  readonly Force?: boolean;
  /** Returns a `BackupRemovalPlan`, and starts nothing. */
  readonly DryRun?: boolean;
}

export interface BackupRemovalPlan {
  readonly Backups: readonly BackupObject[];
  /** The IDs of those that require `Force`. */
  readonly Newest: readonly string[];
  readonly Warnings: readonly string[];
}

/** The volumes that a backup of a stack covers, with a warning for each that it cannot. */
export interface StackVolumes {
  readonly Volumes: readonly string[];
  readonly Warnings: readonly string[];
}

export interface RestoreRequest {
  /** As it was named in the backup. */
  readonly Volume: string;
  readonly Target?: string;
  /** An ID or its prefix; the latest complete snapshot by default. */
  readonly Backup?: string;
  /** A new name; in place by default. */
  readonly As?: string;
  readonly Node?: string;
  /** Without the other volumes of the snapshot. */
  readonly Alone?: boolean;
  /** Returns a `RestorePlan`, and starts nothing. */
  readonly DryRun?: boolean;
}

export interface StackRestoreRequest {
  readonly Target?: string;
  /** An ID or its prefix. The other volumes get the backups nearest to it in time, instead of their latest. */
  readonly Backup?: string;
  /** `VOLUME`, or `NODE/VOLUME` for one copy of a per-node volume. */
  readonly Exclude?: readonly string[];
  /** The IDs of a plan's backups: the request restores exactly these, or is refused. */
  readonly Pinned?: readonly string[];
  /** Returns a `RestorePlan`, and starts nothing. */
  readonly DryRun?: boolean;
}

export interface RestorePlan {
  /** That of the requested volume comes first. */
  readonly Backups: readonly BackupObject[];
  readonly Slots: readonly VolumeSlot[];
  readonly Warnings: readonly string[];
}

/** A slot of a replicated service that mounts a volume. */
export interface VolumeSlot {
  readonly Service: string;
  readonly Slot: number;
}

export type BackupRunType = 'backup' | 'restore' | 'verify' | 'cluster-backup' | 'removal';

export type BackupRunPhase =
  | 'queued'
  | 'snapshotting'
  | 'transferring'
  | 'stopping'
  | 'installing'
  | 'pruning'
  | 'completed'
  | 'failed'
  | 'cancelled';

export interface BackupRunVolume {
  /** In a removal, empty for the cluster's state. */
  readonly Name: string;
  /** The result of a backup, the source of a restore, or what a removal removes. */
  readonly BackupID?: string;
  /** The volume with the data that a restore replaced. */
  readonly KeptAs?: string;
  /** The hostname of this copy, in the backup of a per-node volume. */
  readonly Node?: string;
}

export type ExpiredBackup = Pick<BackupObject, 'ID' | 'Target' | 'Volume' | 'CreatedAt'>;

/** As `GET /backup-runs` and `GET /backup-runs/{id}` return it. */
export interface BackupRunObject {
  readonly ID: string;
  readonly CreatedAt: string;
  readonly FinishedAt?: string;
  readonly Type: BackupRunType;
  readonly Phase: BackupRunPhase;
  readonly Target: string;
  readonly Volumes: readonly BackupRunVolume[];
  readonly Node?: { readonly ID: string; readonly Name: string };
  readonly Stack: string;
  /** Of a restore: those that use its volumes now. */
  readonly Slots: readonly VolumeSlot[];
  /** Shared by the restores of one stack, which stop and start their tasks together. */
  readonly BatchID?: string;
  /** It has done the work of its phase, and waits for the rest of its batch. */
  readonly AwaitsBatch?: boolean;
  readonly Scheduled: boolean;
  readonly Bytes: number;
  readonly TotalBytes: number;
  /** Of a backup of the cluster's state. */
  readonly BackupID?: string;
  /** The backups of a changed state that belong to this backup of volumes, which ends with them. */
  readonly StateBackups?: readonly { readonly Target: string; readonly BackupID?: string }[];
  /** The backups that retention removed after this one, also of other volumes on the target. */
  readonly Expired?: readonly ExpiredBackup[];
  /** The number of those that `Expired` omits. */
  readonly MoreExpired?: number;
  /** Why it failed, or what it waits for. */
  readonly Error?: string;
  readonly Warnings: readonly string[];
}

export function hasRunEnded({ Phase }: Pick<BackupRunObject, 'Phase'>): boolean {
  return Phase === 'completed' || Phase === 'failed' || Phase === 'cancelled';
}
