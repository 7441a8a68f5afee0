import type {
  JobOptions,
  SnapshotRequest,
  SnapshotResult,
} from '../../../common/data/backups/snapshot.ts';
import type { CopyVersion } from '../../../common/data/lineage.ts';
import type { DiscardReason } from '../../../common/data/standby-discard.ts';

export interface StandbyRef {
  readonly nodeId: string;
  readonly volumes: readonly string[];
}

export interface DiscardRequest {
  readonly nodeId: string;
  readonly volume: string;
  readonly reason: DiscardReason;
}

export interface StandbySync {
  readonly snapshot: SnapshotRequest;
  readonly fromNodeId: string;
  readonly toNodeId: string;
  /** By the leader's clock, before the snapshot. */
  readonly takenAtMs: number;
  /** The target may leave its copies as they are while a volume keeps shrinking. */
  readonly mayDefer?: boolean;
}

/** A complete standby copy, as its node's disk has it. */
export interface StoredStandby extends CopyVersion {
  readonly volume: string;
  readonly snapshotId: string;
  readonly takenAtMs: number;

  readonly bytes: number;
}

export interface SyncResult extends SnapshotResult {
  readonly sentBytes: number;
  readonly isDeferred?: boolean;
}

export interface Promotion extends StandbyRef {
  readonly snapshotId: string;
  /** By volume: above that of every other copy. */
  readonly generations: Readonly<Record<string, number>>;
}

export interface KeepRequest {
  readonly nodeId: string;
  readonly volume: string;
  readonly snapshotId: string;
}

/** Keeps standby copies for the leader. Calls repeat and fail as those of `VolumeCopier` do. */
export interface StandbyCopier {
  /**
   * Snapshots the source, and sends what differs from the target's standby copies. Those advance
   * together or not at all, also across a power loss. A new call for a volume cancels a running one.
   */
  sync(sync: StandbySync, options: JobOptions): Promise<SyncResult>;
  /** A failover can leave the store one snapshot behind this. */
  list(nodeId: string, signal: AbortSignal): Promise<StoredStandby[]>;
  /**
   * Turns the copies into active volumes with the source's data ID and users, and reports their stamps.
   * A volume in the way that may have unique writes is kept under another name, which is returned.
   */
  promote(promotion: Promotion, signal: AbortSignal): Promise<{ kept: string[] }>;
  /** Has a node of level 4 measure its volume, and report the stamp. Undefined if it has no such data. */
  inspect(nodeId: string, volume: string, signal: AbortSignal): Promise<CopyVersion | undefined>;
  /** Turns the copy into the volume `NAME.replaced-ID`. Does nothing if it is gone, or of another snapshot. */
  keep(request: KeepRequest, signal: AbortSignal): Promise<void>;
  /** Removes a standby copy. Rejects with SWM_CONFLICT if a late update has outdated the reason. */
  discard(request: DiscardRequest, signal: AbortSignal): Promise<void>;
  /** Removes the source's snapshots, from which standby copies are updated. */
  discardSnapshots(ref: StandbyRef, signal: AbortSignal): Promise<void>;
}
