export const VOLUME_POLICIES_UPDATE_PATH = '/volume-policies/update';

/** The policies in effect for a volume, and their results. Durations are in nanoseconds. */
export interface VolumeProtectionObject {
  readonly Volume: string;
  readonly Home?: string | undefined;
  /** The volumes that are snapshotted together, including this one. */
  readonly Group: readonly string[];
  /** The policies that `volume update` has set on this volume. */
  readonly Assigned: readonly PolicyKind[];
  readonly Standby?: VolumeStandbyObject | undefined;
  readonly Backup?: VolumeBackupObject | undefined;
  readonly Snapshot?: VolumeSnapshotObject | undefined;
}

export interface VolumeStandbyObject {
  /** 0 for a copy that has outlived its policy. */
  readonly Every: number;
  readonly Overdue: boolean;
  /** The last complete one. */
  readonly Copy?: StandbyCopyObject | undefined;
  readonly Error?: string | undefined;
}

export interface StandbyCopyObject {
  readonly Node: string;
  readonly TakenAt: string;
  readonly Bytes: number;
  readonly SentBytes: number;
  readonly Pause: number;
}

export interface VolumeBackupObject {
  readonly Target: string;
  /** Empty for manual backups only. */
  readonly Schedule: string;
  readonly Timezone: string;
  /** As `daily=7,weekly=4`; empty to keep all. */
  readonly Keep: string;
  readonly LastSuccessAt?: string | undefined;
  /** Until `Target` has a backup: the target with the last one. */
  readonly FormerTarget?: string | undefined;
  readonly Error?: string | undefined;
}

export interface VolumeSnapshotObject {
  readonly MaxPause: number;
  readonly Before: readonly string[];
  readonly After: readonly string[];
  /** Empty for the volume's only writer. */
  readonly Service: string;
  readonly Timeout: number;
  /** Losing most of its files or bytes is normal, as for a queue. */
  readonly MayShrink: boolean;
}

export interface VolumePoliciesUpdate {
  readonly Volume: string;
  /** As on a mount. An empty value unsets a setting. */
  readonly Labels: Readonly<Record<string, string>>;
  readonly Remove: readonly PolicyKind[];
}

export type PolicyKind = 'standby' | 'backup' | 'snapshot';
