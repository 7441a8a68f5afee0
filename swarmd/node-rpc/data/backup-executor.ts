import type { Clock } from '../../../common/async/clock.ts';
import { SwarmError } from '../../../common/base/errors.ts';
import { safeCount } from '../../../common/base/safe-count.ts';
import { heartbeat } from '../../../common/data/backups/heartbeat.ts';
import type {
  BackupJob,
  Expiry,
  ExpiryResult,
  RepositoryKind,
  RestoreJob,
} from '../../../common/data/backups/jobs.ts';
import { safeVersion } from '../../../common/data/backups/safe-version.ts';
import type { JobOptions } from '../../../common/data/backups/snapshot.ts';
import type { StoredBackup } from '../../../common/data/backups/stored-backup.ts';
import type { BackupExecutor } from '../../../manager/index.ts';
import type { BackupTargetSpec as Target } from '../../../proto/gen/swarm/backups.ts';
import { nodeAccess, type Restic } from '../../../worker/index.ts';
import { BACKUP_PATH } from '../protocol.ts';
import type { BackupRequest } from '../server/backup.ts';
import { type NodeAccess, readJob, withNodeSession } from './node-session.ts';

export interface ResticExecutorComponents extends NodeAccess {
  readonly clock: Clock;
  /** This daemon's own; undefined until its engine has started. */
  readonly restic: () => Restic | undefined;
}

/** Runs restic here or on a node. The user's password never leaves this daemon. */
export class ResticExecutor implements BackupExecutor {
  readonly #components: ResticExecutorComponents;

  constructor(components: ResticExecutorComponents) {
    this.#components = components;
  }

  async prepare(target: Target, signal: AbortSignal): ReturnType<BackupExecutor['prepare']> {
    return this.#restic.prepare(target, signal);
  }

  async list(target: Target, kind: RepositoryKind, signal: AbortSignal): Promise<StoredBackup[]> {
    return (await this.#restic.open(target, kind)).list(signal);
  }

  async expire(target: Target, expiry: Expiry, options: JobOptions): Promise<ExpiryResult> {
    const kind = expiry.volumes.length > 0 ? 'volumes' : 'cluster';
    const repository = await this.#restic.open(target, kind);
    const nowMs = this.#components.clock.now();
    return this.#withHeartbeat(repository.expire(expiry, nowMs, options), options);
  }

  async verify(target: Target, readsData: boolean, options: JobOptions): Promise<void> {
    for (const kind of ['volumes', 'cluster'] as const) {
      const repository = await this.#restic.open(target, kind);
      await this.#withHeartbeat(repository.verify(readsData, options), options);
    }
  }

  async probe(target: Target, nodeId: string, signal: AbortSignal): Promise<string> {
    const request = { step: 'probe', access: await nodeAccess(target) } as const;
    return this.#checkedId(nodeId, await this.#call(nodeId, request, { signal }));
  }

  async backUp(target: Target, job: BackupJob, options: JobOptions): Promise<StoredBackup[]> {
    const { clusterId, nodeId, snapshot, takenAtMs } = job;
    const request = { step: 'backup', access: await nodeAccess(target), job } as const;
    const stored = await this.#call<StoredBackup[]>(nodeId, request, options);
    const group = snapshot.volumes.map(({ name }) => name);
    const { node, series } = job;
    const shared = {
      clusterId,
      snapshotId: snapshot.id,
      group,
      takenAtMs,
      ...(node && { node }),
      ...(series && { series }),
    };
    const owners = new Map(Object.entries(job.stacks));
    // The result is stored, so the node supplies only what the job cannot.
    return group.map((volume, at) => ({
      ...shared,
      volume,
      stack: owners.get(volume) ?? '',
      id: this.#checkedId(nodeId, stored?.[at]?.id),
      bytes: safeCount(stored?.[at]?.bytes),
      ...(stored?.[at]?.version && { version: safeVersion(stored[at].version) }),
    }));
  }

  async stage(target: Target, job: RestoreJob, options: JobOptions): Promise<void> {
    await this.#call(job.nodeId, { step: 'stage', access: await nodeAccess(target), job }, options);
  }

  async install(job: RestoreJob, signal: AbortSignal): Promise<{ kept: string[] }> {
    const request = { step: 'install', job } as const;
    const result = await this.#call<{ kept: string[] }>(job.nodeId, request, { signal });
    const names = job.volumes.map(({ keptAs }) => keptAs);
    return { kept: names.filter((name) => result?.kept.includes(name)) };
  }

  async hasBegunInstall(job: RestoreJob, signal: AbortSignal): Promise<boolean> {
    return (await this.#call(job.nodeId, { step: 'has-begun-install', job }, { signal })) !== false;
  }

  async abandon(job: RestoreJob, signal: AbortSignal): Promise<void> {
    await this.#call(job.nodeId, { step: 'abandon', job }, { signal });
  }

  get #restic(): Restic {
    const restic = this.#components.restic();
    if (!restic) throw new SwarmError('SWM_UNAVAILABLE', 'the manager is still starting');
    return restic;
  }

  #call<T>(
    nodeId: string,
    request: BackupRequest,
    { onProgress, signal }: Pick<JobOptions, 'signal'> & Partial<JobOptions>,
  ): Promise<T | null> {
    return withNodeSession(this.#components, signal, async (call) => {
      // The query is for the node's log.
      const path = `${BACKUP_PATH}?step=${request.step}`;
      const response = await call(nodeId, path, JSON.stringify(request));
      return readJob<T | null>(response, this.#components.nodeName(nodeId), onProgress);
    });
  }

  #checkedId(nodeId: string, id: unknown): string {
    if (typeof id === 'string' && /^[0-9a-f]{64}$/.test(id)) return id;
    const name = this.#components.nodeName(nodeId);
    throw new SwarmError('SWM_INTERNAL', `node ${name} reported an invalid restic ID`);
  }

  /** The restic process has a stall timeout of its own. */
  #withHeartbeat<T>(work: Promise<T>, { onProgress }: JobOptions): Promise<T> {
    return work.finally(heartbeat(this.#components.clock, 'transfer', onProgress).stop);
  }
}
