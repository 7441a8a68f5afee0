import { unlessAborted } from '../../../../../common/async/abort.ts';
import { failedPrecondition } from '../../../../../common/base/errors.ts';
import type { JobOptions } from '../../../../../common/data/backups/snapshot.ts';
import type { StoredBackup } from '../../../../../common/data/backups/stored-backup.ts';
import type {
  BackupExecutor,
  BackupJob,
  ClusterArchiver,
  Expiry,
  RestoreJob,
} from '../../../../../manager/data/backups/executor.ts';
import type { BackupTargetSpec } from '../../../../../proto/gen/swarm/backups.ts';
import type { VolumeStamp } from '../../../../../proto/gen/swarm/volumes.ts';

export type ExecutorStep = keyof BackupExecutor | 'archive';

export interface ExecutorCall {
  readonly step: ExecutorStep;
  readonly nodeId?: string;
  readonly epoch?: number;
  readonly expiry?: Expiry;
  readonly series?: string | undefined;
  readonly trigger?: string | undefined;
  readonly onProgress?: JobOptions['onProgress'];
}

interface Disks {
  stampAt(nodeId: string, volume: string): VolumeStamp | undefined;
  report(nodeId: string, volume: string, stamp: Partial<VolumeStamp>): Promise<void>;
}

/** Records calls, keeps a list of backups, and reports the stamps of what it installs. */
export class FakeExecutor implements BackupExecutor {
  readonly calls: ExecutorCall[] = [];
  readonly backups: StoredBackup[] = [];
  /** What the next expiry reports. */
  readonly expiring: StoredBackup[] = [];
  /** `run/node/volume` */
  readonly installed = new Set<string>();
  /** What a step does before it succeeds. `install` runs once for each volume. */
  steps: Partial<Record<ExecutorStep, (call: ExecutorCall) => unknown>> = {};
  readonly #disks: Disks;

  readonly archiver: ClusterArchiver = {
    backUp: async (_target, _runId, options) => {
      await this.#call({ step: 'archive' }, options);
      return { backupId: 'state', warnings: [] };
    },
  };

  constructor(disks: Disks) {
    this.#disks = disks;
  }

  callsOf(step: ExecutorStep): ExecutorCall[] {
    return this.calls.filter((call) => call.step === step);
  }

  /** Blocks a step until the result is called. */
  block(step: ExecutorStep): () => void {
    let release = () => {};
    const released = new Promise<void>((resolve) => {
      release = resolve;
    });
    this.steps[step] = () => released;
    return release;
  }

  fail(
    step: ExecutorStep,
    message: string,
    when: (call: ExecutorCall) => boolean = () => true,
  ): void {
    this.steps[step] = (call) => when(call) && Promise.reject(failedPrecondition(message));
  }

  async prepare(
    { address }: BackupTargetSpec,
    signal: AbortSignal,
  ): ReturnType<BackupExecutor['prepare']> {
    await this.#call({ step: 'prepare' }, { signal });
    return { repositoryId: address, wasInitialized: true };
  }

  async probe({ address }: BackupTargetSpec, nodeId: string, signal: AbortSignal): Promise<string> {
    await this.#call({ step: 'probe', nodeId }, { signal });
    return address;
  }

  async list(_target: unknown, kind: string, signal: AbortSignal): Promise<StoredBackup[]> {
    await this.#call({ step: 'list' }, { signal });
    return this.backups.filter(({ volume }) => (volume === '') === (kind === 'cluster')).reverse();
  }

  async backUp(_target: unknown, job: BackupJob, options: JobOptions): Promise<StoredBackup[]> {
    await this.#call({ ...job, step: 'backUp' }, options);
    const { snapshot, stacks, clusterId, takenAtMs, series } = job;
    const group = snapshot.volumes.map(({ name }) => name);
    const shared = { clusterId, takenAtMs, group, snapshotId: snapshot.id, bytes: 10, series };
    const stored = group.map((volume) => ({
      ...shared,
      volume,
      id: `${snapshot.id}-${volume}`,
      stack: stacks[volume] ?? '',
    }));
    this.backups.push(...stored);
    return stored;
  }

  async expire(_target: unknown, expiry: Expiry, options: JobOptions) {
    await this.#call({ step: 'expire', expiry }, options);
    return { expired: this.expiring.splice(0), kept: [] };
  }

  verify(_target: unknown, _readsData: boolean, options: JobOptions): Promise<void> {
    return this.#call({ step: 'verify' }, options);
  }

  stage(_target: unknown, job: RestoreJob, options: JobOptions): Promise<void> {
    return this.#call({ ...job, step: 'stage' }, options);
  }

  async install(job: RestoreJob, signal: AbortSignal): Promise<{ kept: string[] }> {
    for (const { name, stack } of job.volumes) {
      const id = `${job.id}/${job.nodeId}/${name}`;
      if (this.installed.has(id)) continue;
      await this.#call({ ...job, step: 'install' }, { signal });
      this.installed.add(id);
      const origin = { stack, sharedWith: [], hasOptions: false };
      const own = this.#disks.stampAt(job.nodeId, name) ?? { id, generation: 0, origin };
      await this.#disks.report(job.nodeId, name, { ...own, generation: own.generation + 1 });
    }
    return { kept: job.volumes.map(({ keptAs }) => keptAs) };
  }

  async hasBegunInstall({ id, nodeId }: RestoreJob): Promise<boolean> {
    return [...this.installed].some((one) => one.startsWith(`${id}/${nodeId}/`));
  }

  abandon(job: RestoreJob, signal: AbortSignal): Promise<void> {
    return this.#call({ ...job, step: 'abandon' }, { signal });
  }

  async #call(
    call: ExecutorCall,
    options: Partial<JobOptions> & { signal: AbortSignal },
  ): Promise<void> {
    this.calls.push({ ...call, ...options });
    await unlessAborted(Promise.resolve(this.steps[call.step]?.(call)), options.signal);
  }
}
