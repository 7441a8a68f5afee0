/** One transfer of a volume between two nodes. Its `id` keeps it apart from earlier transfers. */
export interface Transfer {
  readonly id: string;
  readonly volume: string;
  readonly fromNodeId: string;
  readonly toNodeId: string;
  /**
   * Fences a deposed leader: the target rejects a call with a lower epoch than it has seen for this
   * `id`, and aborts one that is still running.
   */
  readonly epoch: number;
  /**
   * The final pass stamps the source as outgoing, and the target installs the next generation as
   * incoming. Otherwise the source stays active, and the target's copy gets an ID of its own.
   */
  readonly isStamped?: boolean;
  /** See `SnapshotSource`. */
  readonly mayShrink?: boolean;
}

export interface CopyProgress {
  readonly bytes: number;
  readonly totalBytes: number;
  readonly files: number;
  readonly totalFiles: number;
}

export interface CopyOptions {
  /**
   * The last pass, after the volume's tasks have stopped. It fails while a container on the source
   * runs with the volume, and resolves only when the copy is verified and synced to disk.
   */
  readonly isFinal: boolean;
  readonly onProgress: (progress: CopyProgress) => void;
  readonly signal: AbortSignal;
}

/**
 * Moves volume data between nodes for the leader. Every call can be repeated, also by another leader
 * and after a restart of either node. A rejection with SWM_UNAVAILABLE or SWM_TIMEOUT is worth a retry;
 * any other is final, and its message is for the user.
 */
export interface VolumeCopier {
  /**
   * Rejects unless the source has the volume and the target has disk space for it. The target may have
   * a volume of that name only if it is empty, or is the source of an earlier move and unused since.
   */
  check(transfer: Transfer, signal: AbortSignal): Promise<void>;
  /** Updates a staging directory on the target, sending only what changed since the last pass. */
  copy(transfer: Transfer, options: CopyOptions): Promise<void>;
  /** Atomically turns the staging directory of a final pass into the target's volume. */
  install(transfer: Transfer, signal: AbortSignal): Promise<void>;
  /** Removes an abandoned transfer's staged copy. An installed one becomes stale, or without stamps is removed if unmodified. */
  discard(transfer: Transfer, signal: AbortSignal): Promise<void>;
}
