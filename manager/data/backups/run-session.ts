import { failedPrecondition, isSwarmError, type SwarmError } from '../../../common/base/errors.ts';
import type { Random } from '../../../common/base/random.ts';
import { safeCount } from '../../../common/base/safe-count.ts';
import type { JobOptions, JobProgress } from '../../../common/data/backups/snapshot.ts';
import {
  type BackupRun,
  type BackupTarget,
  type BackupTargetSpec,
  BackupRun_Phase as Phase,
} from '../../../proto/gen/swarm/backups.ts';
import { required } from '../../admission/required.ts';
import type { ControllerComponents } from '../../controller/controller.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { isUnfinished } from '../../model/volumes/restores.ts';
import type { WriteTx } from '../../store/types.ts';
import { requirePort } from '../node-calls.ts';
import type { Ledger } from '../session.ts';
import { Session } from '../session.ts';
import type { BackupExecutor, ClusterArchiver } from './executor.ts';
import { endRun, isBackup } from './records.ts';
import {
  directoryProblem,
  isDirectory,
  requireTarget,
  withoutCredentials,
} from './targets/calls.ts';

export interface RunComponents extends ControllerComponents {
  readonly random: Random;
  readonly backupExecutor?: BackupExecutor | undefined;
  readonly clusterArchiver?: ClusterArchiver | undefined;
}

export const RUN_LEDGER: Ledger<BackupRun> = {
  find: (tx, id) => tx.get('backupRun', id),
  isActive: isUnfinished,
  update: (tx, run, change) => tx.update('backupRun', { ...run, ...change }),
};

/** What a call fails with during a daemon's restart or an election. */
export function isUnavailable(error: unknown): boolean {
  return isSwarmError(error, 'SWM_UNAVAILABLE', 'SWM_NO_LEADER', 'SWM_NOT_MANAGER');
}

/** One leader's attempt at a run, with its calls to restic. */
export class RunSession extends Session<BackupRun, RunComponents> {
  get executor(): BackupExecutor {
    return requirePort(this.components.backupExecutor);
  }

  get clusterId(): string {
    return this.components.store.view((tx) => [...tx.all('cluster')][0]?.id ?? '');
  }

  end(phase: Phase, error = ''): Promise<void> {
    return this.write((tx, run, now) => endRun(tx, run, { phase, error }, now));
  }

  /** Repeats `job` while its node is unreachable, and aborts it when it stalls. */
  async callTarget<T>(
    job: (target: BackupTargetSpec, options: JobOptions) => Promise<T>,
  ): Promise<T> {
    const spec = required(this.#target(), 'spec');
    const report = this.progressWriter(recordProgress);
    try {
      return await this.call(
        (signal, progressed) => {
          const onProgress = (progress: JobProgress) => {
            progressed();
            if (!signal.aborted) report(progress);
          };
          return job(spec, { signal, onProgress });
        },
        { retriesOn: isUnavailable },
      );
    } catch (error) {
      throw withoutCredentials(spec, error);
    }
  }

  /** The error to report if the target is a directory that the run's node lacks. */
  async probe(signal: AbortSignal): Promise<SwarmError | undefined> {
    const { nodeId, target: name } = this.record;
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

  #target(): BackupTarget {
    return this.components.store.view((tx) => requireTarget(tx, this.record.target));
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
