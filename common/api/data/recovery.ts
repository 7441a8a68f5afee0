// `swarmctl backup recover`: a new cluster from the backups of a lost one.

/** The response of `POST /swarm/recovery/plan`. */
export interface RecoveryPlan extends StatePlan {
  readonly BackupID: string;
  readonly ClusterID: string;
  readonly TakenAt: string;
  readonly Images: number;
  /** Set with autolock. */
  readonly UnlockKey?: string | undefined;
}

export interface StatePlan {
  /** Counts, by kind. */
  readonly Objects: Readonly<Record<string, number>>;
  readonly Nodes: readonly FormerNode[];
  readonly Volumes: readonly PlannedVolume[];
  /** Their services wait. */
  readonly LostVolumes: readonly LostVolume[];
  /** Not restored either, but nothing waits for them. Their `Name` has no node. */
  readonly EmptyVolumes: readonly LostVolume[];
  readonly Registries: readonly RegistryImages[];
  readonly Constraints: readonly UnmetConstraint[];
  readonly Warnings: readonly string[];
}

export interface FormerNode {
  readonly Hostname: string;
  readonly Role: 'manager' | 'worker';
  readonly Labels: Readonly<Record<string, string>>;
}

export interface PlannedVolume {
  readonly Name: string;
  readonly Target: string;
  readonly BackupID: string;
  readonly TakenAt: string;
  readonly Bytes: number;
  /** The former hostname of a per-node copy. */
  readonly Node?: string | undefined;
  readonly Notes: readonly string[];
}

/** The images that the services need from a registry, because the backup does not have them. */
export interface RegistryImages {
  readonly Registry: string;
  readonly Images: readonly string[];
}

export interface LostVolume {
  /** NODE/NAME, as `volume release` takes it. */
  readonly Name: string;
  readonly Reason: string;
  readonly Services: readonly string[];
}

/** A constraint that the first node does not satisfy. */
export interface UnmetConstraint {
  /** `service NAME`, or `routes`. */
  readonly Subject: string;
  readonly Constraint: string;
  readonly Remedy: string;
}

/** A JSON line of `POST /swarm/recovery`. The last has `NodeID`, or `error`. */
export interface RecoveryProgress {
  readonly Bytes?: number;
  readonly TotalBytes?: number;
  readonly NodeID?: string;
  readonly error?: string;
}

/** The response of `GET /swarm/recovery`. */
export interface RecoveryStatus {
  readonly Restores: readonly RecoveryStep[];
  readonly Services: readonly RecoveryStep[];
  readonly Unrestored: readonly UnrestoredStep[];
}

export interface UnrestoredStep extends LostVolume {
  /** With the plan, or by releasing the volume. */
  readonly Accepted: boolean;
}

export interface RecoveryStep {
  readonly Name: string;
  /** `failing` may end by itself; `blocked` needs a person. */
  readonly State: 'waiting' | 'running' | 'failing' | 'blocked' | 'done';
  readonly Message: string;
}
