import type { BackupJob, RestoreJob } from '../../../../common/data/backups/jobs.ts';
import type { JobOptions } from '../../../../common/data/backups/snapshot.ts';
import type { StoredBackup } from '../../../../common/data/backups/stored-backup.ts';
import type { VolumeSnapshots } from '../snapshot/snapshots.ts';
import { EpochFence } from '../transfer/epoch-fence.ts';
import type { RepositoryAccess } from './access.ts';
import type { Restic } from './restic.ts';
import type { RestoreComponents, StagedRestore } from './staged-restore.ts';

export interface BackupJobsComponents extends RestoreComponents {
  readonly restic: Restic;
  readonly snapshots: Pick<VolumeSnapshots, 'use'>;
}

/** This node's side of the managers' `BackupExecutor`. */
export class BackupJobs {
  readonly #components: BackupJobsComponents;
  readonly #fence = new EpochFence();

  constructor(components: BackupJobsComponents) {
    this.#components = components;
  }

  async probe(access: RepositoryAccess, signal: AbortSignal): Promise<string> {
    return (await this.#components.restic.open(access, 'volumes')).id(signal);
  }

  async backUp(
    access: RepositoryAccess,
    job: BackupJob,
    options: JobOptions,
  ): Promise<StoredBackup[]> {
    const { restic, snapshots, staging } = this.#components;
    const { backUpGroup } = await import('./back-up.ts');
    this.#fence.check(job, 'this backup');
    return staging.exclusive(`backup-${job.id}`, options.signal, async (signal) =>
      backUpGroup(snapshots, await restic.open(access, 'volumes'), job, { ...options, signal }),
    );
  }

  stage(access: RepositoryAccess, job: RestoreJob, options: JobOptions): Promise<void> {
    return this.#step(job, options.signal, async (restore, signal) =>
      restore.stage(await this.#components.restic.open(access, 'volumes'), { ...options, signal }),
    );
  }

  install(job: RestoreJob, signal: AbortSignal): Promise<{ kept: string[] }> {
    return this.#step(job, signal, (restore, stop) => restore.install(stop));
  }

  hasBegunInstall(job: RestoreJob, signal: AbortSignal): Promise<boolean> {
    return this.#step(job, signal, (restore) => restore.hasBegunInstall());
  }

  abandon(job: RestoreJob, signal: AbortSignal): Promise<void> {
    return this.#step(job, signal, (restore) => restore.abandon());
  }

  async #step<T>(
    job: RestoreJob,
    signal: AbortSignal,
    step: (restore: StagedRestore, signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const { StagedRestore } = await import('./staged-restore.ts');
    this.#fence.check(job, 'this restore');
    const restore = new StagedRestore(this.#components, job);
    return restore.exclusive(signal, (stop) => step(restore, stop));
  }
}
