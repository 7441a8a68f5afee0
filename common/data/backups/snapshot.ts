import type { VolumeStamp } from '../../../proto/gen/swarm/volumes.ts';

/** Identifies that failure in a stored error message. */
export const PAUSE_EXCEEDED = 'the pause exceeded its limit';

/** Commands that run in a service's task around a snapshot. */
export interface SnapshotHook {
  readonly service: string;
  /** Set if the service has sidecars: the hook runs in the container that uses this volume. */
  readonly volume?: string;
  /** A command and its arguments; empty for none. */
  readonly before: readonly string[];
  readonly after: readonly string[];
  readonly timeoutMs: number;
}

export interface SnapshotRequest {
  readonly id: string;
  /** On one node. They share one pause. */
  readonly volumes: readonly SnapshotSource[];
  readonly maxPauseMs: number;
  readonly hooks: readonly SnapshotHook[];
}

/** The node refuses a copy that is not active, or has another ID or generation. */
export interface SnapshotSource {
  readonly name: string;
  readonly dataId: string;
  readonly generation: number;
  /** Losing most of its files or bytes is no reason to keep its standby copy. */
  readonly mayShrink?: boolean | undefined;
}

export interface SnapshotResult {
  readonly id: string;
  readonly pausedMs: number;
  readonly volumes: readonly SnapshotVolume[];
}

export interface SnapshotVolume {
  readonly name: string;
  readonly stamp: VolumeStamp;
  readonly labels: Readonly<Record<string, string>>;
  readonly bytes: number;
  readonly files: number;
}

export interface JobProgress {
  readonly step: 'snapshot' | 'transfer';
  readonly bytes: number;
  readonly totalBytes: number;
}

export interface JobOptions {
  readonly signal: AbortSignal;
  /** Called at least every 10 s while the job is alive. */
  readonly onProgress: (progress: JobProgress) => void;
}
