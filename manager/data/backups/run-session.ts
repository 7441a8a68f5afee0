import { abbreviate } from '../../../common/abbreviate.ts';
import type { Clock } from '../../../common/async/clock.ts';
import type { JobOptions, JobProgress } from '../../../common/backups/snapshot.ts';
import {
  conflict,
  errorMessage,
  failedPrecondition,
  isSwarmError,
  type SwarmError,
} from '../../../common/errors.ts';
import { BACKUP_RUN_LIMITS } from '../../../common/limits/backup-runs.ts';
import type { Random } from '../../../common/random.ts';
import { safeCount } from '../../../common/safe-count.ts';
import {
  type BackupRun,
  type BackupTarget,
  type BackupTargetSpec,
  BackupRun_Phase as Phase,
} from '../../../proto/gen/swarm/backups.ts';
import { required } from '../../admission/required.ts';
import type { ControllerComponents } from '../../controller/controller.ts';
import { nodeName } from '../../model/node-name.ts';
import { isUnfinished } from '../../model/volumes/restores.ts';
import type { WriteTx } from '../../store/types.ts';
import { callNodes } from '../operations/node-calls.ts';
import type { BackupExecutor, ClusterArchiver } from './executor.ts';
import { endRun, isBackup } from './records.ts';
import {
  directoryProblem,
  isDirectory,
  requirePort,
  requireTarget,
  withoutCredentials,
} from './targets/calls.ts';

export interface RunComponents extends ControllerComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly backupExecutor?: BackupExecutor | undefined;
  readonly clusterArchiver?: ClusterArchiver | undefined;
}

/** Each report of progress is a Raft entry, so a long run reports less often. */
const PROGRESS_MS = { min: 1_000, max: 10_000 };
const PROGRESS_SHARE_OF_ELAPSED = 0.05;

/** One leader's attempt at a run: its fenced writes, and its calls to restic. */
export class RunSession {
  readonly components: RunComponents;
  readonly signal: AbortSignal;
  #run: BackupRun;

  constructor(components: RunComponents, run: BackupRun, signal: AbortSignal) {
    this.components = components;
    this.signal = signal;
    this.#run = run;
  }

  /** As this session last wrote it. */
  get run(): BackupRun {
    return this.#run;
  }

  get executor(): BackupExecutor {
    return requirePort(this.components.backupExecutor);
  }

  get clusterId(): string {
    return this.components.store.view((tx) => [...tx.all('cluster')][0]?.id ?? '');
  }

  /** Throws if the run has ended, or another session has taken it over. */
  async write<T>(step: (tx: WriteTx, run: BackupRun, now: number) => T): Promise<T> {
    this.signal.throwIfAborted();
    const { store, clock } = this.components;
    const { id, epoch } = this.#run;
    const { result, written } = await store.update((tx) => {
      const run = tx.get('backupRun', id);
      if (!run || !isUnfinished(run) || run.epoch !== epoch)
        throw conflict(`run ${id} has ended or was taken over`);
      return { result: step(tx, run, clock.now()), written: tx.get('backupRun', id) ?? run };
    });
    this.#run = written;
    return result;
  }

  change(change: Partial<BackupRun>): Promise<void> {
    return this.write((tx, run) => tx.update('backupRun', { ...run, ...change }));
  }

  /** Makes the node reject earlier calls, once it has seen the next. */
  fence(): Promise<void> {
    return this.change({ epoch: this.#run.epoch + 1 });
  }

  end(phase: Phase, error = ''): Promise<void> {
    return this.write((tx, run, now) => endRun(tx, run, { phase, error }, now));
  }

  /** Repeats `job` while its node is unreachable, and aborts it when it stalls. */
  async call<T>(job: (target: BackupTargetSpec, options: JobOptions) => Promise<T>): Promise<T> {
    const spec = required(this.#target(), 'spec');
    const report = this.#progressWriter();
    const retriesOn = (error: unknown) => isSwarmError(error, 'SWM_UNAVAILABLE');
    try {
      return await callNodes(
        this.components.clock,
        { signal: this.signal, retriesOn },
        (signal, progressed) => {
          const onProgress = (progress: JobProgress) => {
            progressed();
            if (!signal.aborted) report(progress);
          };
          return job(spec, { signal, onProgress });
        },
      );
    } catch (error) {
      throw withoutCredentials(spec, error);
    }
  }

  /** The error to report if the target is a directory that the run's node lacks. */
  async probe(signal: AbortSignal): Promise<SwarmError | undefined> {
    const { nodeId, target: name } = this.#run;
    const target = this.#target();
    const spec = required(target, 'spec');
    const problem =
      isDirectory(spec) && (await directoryProblem(this.executor, target, nodeId, signal));
    if (!problem) return undefined;
    const node = this.components.store.view((tx) => nodeName(tx, nodeId));
    return failedPrecondition(
      `node ${node} cannot use target ${name}: ${problem}`,
      `Mount the target's file system at ${spec.address} on that node.`,
    );
  }

  /** The cause and, on a second line, the remedy. Rethrows what only ends this session. */
  describe(error: unknown): string {
    if (this.signal.aborted || isSwarmError(error, 'SWM_NOT_LEADER', 'SWM_LEADER_LOST'))
      throw error;
    const lines = [errorMessage(error), isSwarmError(error) && error.hint].filter(Boolean);
    return abbreviate(lines.join('\n'), BACKUP_RUN_LIMITS.error.max);
  }

  #target(): BackupTarget {
    return this.components.store.view((tx) => requireTarget(tx, this.#run.target));
  }

  #progressWriter(): (progress: JobProgress) => void {
    const { clock } = this.components;
    const began = clock.monotonic();
    let nextAt = began + PROGRESS_MS.min;
    return (progress) => {
      const now = clock.monotonic();
      if (now < nextAt) return;
      nextAt =
        now +
        Math.min(PROGRESS_MS.max, PROGRESS_MS.min + (now - began) * PROGRESS_SHARE_OF_ELAPSED);
      // The next phase's write fails too if this one does.
      this.write((tx, run) => recordProgress(tx, run, progress)).catch(() => undefined);
    };
  }
}

function recordProgress(tx: WriteTx, run: BackupRun, progress: JobProgress): void {
  if (run.phase !== Phase.SNAPSHOTTING && run.phase !== Phase.TRANSFERRING) return;
  const phase =
    isBackup(run) && progress.step === 'snapshot' ? Phase.SNAPSHOTTING : Phase.TRANSFERRING;
  const [bytes, totalBytes] = [safeCount(progress.bytes), safeCount(progress.totalBytes)];
  if (phase !== run.phase || bytes !== run.bytes || totalBytes !== run.totalBytes)
    tx.update('backupRun', { ...run, phase, bytes, totalBytes });
}
