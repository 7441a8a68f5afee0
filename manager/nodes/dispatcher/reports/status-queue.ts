import { RELEASES_FEATURE_LEVEL } from '../../../../common/api/workloads/releases.ts';
import type { Timer } from '../../../../common/async/clock.ts';
import type { Deferred } from '../../../../common/async/deferred.ts';
import { isSameReport } from '../../../../common/workloads/tasks/status.ts';
import type { Task } from '../../../../proto/gen/swarm/objects.ts';
import { TaskState, type TaskStatus } from '../../../../proto/gen/swarm/types.ts';
import type { ControllerComponents } from '../../../controller/controller.ts';
import { supportsLevel } from '../../../model/nodes/cluster-level.ts';
import { withPlatformCulprit } from '../../../model/services/wrong-platform.ts';
import { hasEnded, stateOf } from '../../../model/tasks/tasks.ts';
import { confirmClaims, withdrawClaims } from '../../../model/volumes/claim-lifecycle.ts';
import type { WriteTx } from '../../../store/types.ts';
import { STATUS_BATCH_MAX, STATUS_BATCH_MS, stoppedError } from '../constants.ts';

/** Older managers would drop `ContainerStatus.ready`. */
const READY_FEATURE_LEVEL = 2;
/** The same for `ContainerStatus.listening`, from which `Task.listenWait` is derived, and `ephemeralVolume`. */
const LISTENING_FEATURE_LEVEL = 3;

type Components = Pick<ControllerComponents, 'clock' | 'store'>;

/** A task's status, and the node that reported it. */
export interface Report {
  readonly taskId: string;
  readonly nodeId: string;
  readonly status: TaskStatus;
}

interface Batch {
  readonly reports: Map<string, Report>;
  readonly waiters: Omit<Deferred, 'promise'>[];
}

/** Collects what agents report and writes it together; a reporter waits until it is committed. */
export class StatusQueue {
  readonly #components: Components;
  readonly #appliedBy: string;
  #batch: Batch = newBatch();
  #timer: Timer | undefined;
  #stopped = false;

  constructor(components: Components, init: { appliedBy: string }) {
    this.#components = components;
    this.#appliedBy = init.appliedBy;
  }

  /** Resolves once all of `reports` are in the store or found outdated. Rejects as the store does. */
  add(reports: readonly Report[]): Promise<void> {
    if (this.#stopped) return Promise.reject(stoppedError());
    const { reports: queued, waiters } = this.#batch;
    for (const report of reports) {
      const earlier = queued.get(report.taskId)?.status;
      if (!earlier || earlier.state <= report.status.state) queued.set(report.taskId, report);
    }
    if (queued.size >= STATUS_BATCH_MAX) this.#flush();
    else this.#timer ??= this.#components.clock.setTimer(STATUS_BATCH_MS, () => this.#flush());
    return new Promise((resolve, reject) => waiters.push({ resolve, reject }));
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
    const error = stoppedError();
    for (const waiter of this.#batch.waiters) waiter.reject(error);
    this.#batch = newBatch();
  }

  #flush(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    const { reports, waiters } = this.#batch;
    this.#batch = newBatch();
    const appliedAt = new Date(this.#components.clock.now());
    // At most once per batch, because it scans the nodes.
    let storesReady: boolean | undefined;
    let storesListening: boolean | undefined;
    let storesReleases: boolean | undefined;
    this.#components.store
      .batch(reports.values(), (tx, report) => {
        let { container } = report.status;
        if (container?.ready) {
          storesReady ??= supportsLevel(tx, READY_FEATURE_LEVEL);
          if (!storesReady) container = { ...container, ready: undefined };
        }
        if (container?.listening || container?.ephemeralVolume) {
          storesListening ??= supportsLevel(tx, LISTENING_FEATURE_LEVEL);
          if (!storesListening)
            container = { ...container, listening: undefined, ephemeralVolume: undefined };
        }
        if (container?.hasPeers || container?.anyPort || container?.partialPort) {
          storesReleases ??= supportsLevel(tx, RELEASES_FEATURE_LEVEL);
          if (!storesReleases)
            container = {
              ...container,
              hasPeers: undefined,
              anyPort: undefined,
              partialPort: undefined,
            };
        }
        const status = { ...report.status, container, appliedBy: this.#appliedBy, appliedAt };
        write(tx, { ...report, status });
      })
      .then(
        () => waiters.forEach((waiter) => void waiter.resolve()),
        (error) => waiters.forEach((waiter) => void waiter.reject(error)),
      );
  }
}

function newBatch(): Batch {
  return { reports: new Map(), waiters: [] };
}

/** A task's observed state never goes back, and tasks that are gone are nobody's concern. */
function write(tx: WriteTx, { taskId, nodeId, status }: Report): void {
  const task = tx.get('task', taskId);
  if (task?.nodeId !== nodeId || !advances(task, status)) return;
  const { neverStarted, ...stored } = withPlatformCulprit(tx, task, status);
  // A port that opens or closes does not restart the task's uptime.
  if (status.state === task.status?.state && status.message === task.status.message) {
    stored.appliedAt = task.status.appliedAt ?? stored.appliedAt;
  }
  tx.update('task', { ...task, status: stored });
  const wasStarting = stateOf(task) < TaskState.RUNNING;
  if (!wasStarting || status.state < TaskState.RUNNING) return;
  // Older agents do not set `neverStarted`, but reject only tasks that they have not started.
  if (neverStarted || status.state === TaskState.REJECTED) withdrawClaims(tx, task);
  else confirmClaims(tx, task);
}

function advances(task: Task, status: TaskStatus): boolean {
  const old = task.status;
  if (!old) return true;
  // A node that boots from an older disk image reports another end for the tasks that ran then.
  if (status.state !== old.state) return status.state > old.state && !hasEnded(task);
  return !isSameReport(old, status) && status.state < TaskState.ORPHANED;
}
