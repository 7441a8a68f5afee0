import type {
  BackupJob,
  Expiry,
  ExpiryResult,
  RepositoryKind,
  RestoreJob,
} from '../../../common/data/backups/jobs.ts';
import type { JobOptions } from '../../../common/data/backups/snapshot.ts';
import type { StoredBackup } from '../../../common/data/backups/stored-backup.ts';
import type { BackupTargetSpec as Target } from '../../../proto/gen/swarm/backups.ts';

export type * from '../../../common/data/backups/jobs.ts';

/**
 * Runs restic for a manager: on the node that a job names, and otherwise on the manager itself. Every
 * call can be repeated. Only SWM_UNAVAILABLE, for an unreachable node, is worth a retry.
 */
export interface BackupExecutor {
  /** Initializes what is missing, and tests writing. Concurrent calls can break a repository. */
  prepare(
    target: Target,
    signal: AbortSignal,
  ): Promise<{ repositoryId: string; wasInitialized: boolean }>;
  /** The ID of the repository that a node finds at the address. */
  probe(target: Target, nodeId: string, signal: AbortSignal): Promise<string>;
  /** Newest first. */
  list(target: Target, kind: RepositoryKind, signal: AbortSignal): Promise<StoredBackup[]>;
  backUp(target: Target, job: BackupJob, options: JobOptions): Promise<StoredBackup[]>;
  /** Applies a retention, and frees the space. */
  expire(target: Target, expiry: Expiry, options: JobOptions): Promise<ExpiryResult>;
  verify(target: Target, readsData: boolean, options: JobOptions): Promise<void>;
  /** Downloads beside the volumes, whose writers may still run. */
  stage(target: Target, job: RestoreJob, options: JobOptions): Promise<void>;
  /** Swaps in what is staged, at most once per run, and reports the stamps. Returns the `keptAs` it used. */
  install(job: RestoreJob, signal: AbortSignal): Promise<{ kept: string[] }>;
  /** Whether `install` has changed any volume for this run. Durable, and fenced like it. */
  hasBegunInstall(job: RestoreJob, signal: AbortSignal): Promise<boolean>;
  /** Removes what is staged. */
  abandon(job: RestoreJob, signal: AbortSignal): Promise<void>;
}

/** Stores the cluster's state and its local-only images. */
export interface ClusterArchiver {
  backUp(
    target: Target,
    runId: string,
    options: JobOptions & Pick<StoredBackup, 'series' | 'trigger'>,
  ): Promise<{ backupId: string; warnings: string[] }>;
}
