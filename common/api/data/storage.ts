// Extensions of GET /system/df and of the prune routes.

export type StorageKind =
  | 'images'
  | 'containers'
  | 'volumes'
  | 'build-cache'
  | 'image-content'
  | 'container-logs'
  | 'task-logs'
  | 'log-spools'
  | 'kept-copies'
  | 'standby-copies'
  | 'snapshots'
  | 'staging'
  | 'backup-cache'
  | 'raft'
  | 'audit'
  | 'node-state'
  | 'reserves'
  | 'unknown';

/** A part of a state directory. Each file is in exactly one. */
export interface StorageEntry {
  readonly Kind: StorageKind;
  /** Of the volume, for a volume, a copy or a snapshot. */
  readonly Name?: string;
  /** Allocated bytes, as du(1) counts them. */
  readonly Size: number;
}

/** Added by `?storage=1`. */
export interface StorageUsage {
  readonly Storage: readonly StorageEntry[];
  /** The filesystem of the state directory, in bytes. */
  readonly Disk: { readonly Size: number; readonly Available: number };
}

/** In the cluster API's `Nodes`. A node before 0.5.0 has only a name. */
export interface NodeStorage extends Partial<StorageUsage> {
  readonly Name: string;
  readonly Error?: string;
}

/** In the cluster API's `Nodes`: the space that a node reclaimed, or why it failed. */
export interface NodePruned {
  readonly Name: string;
  readonly SpaceReclaimed?: number;
  readonly Error?: string;
}

/** POST /caches/prune */
export interface CachesPruned {
  readonly SpaceReclaimed: number;
  /** Bytes in kept copies, which it never removes. */
  readonly KeptCopiesSize: number;
}
