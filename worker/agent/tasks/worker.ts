import type { Clock } from '../../../common/async/clock.ts';
import { endsWithin } from '../../../common/async/deadline.ts';
import { Listeners } from '../../../common/async/listeners.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/log/logger.ts';
import { withoutHiddenValues } from '../../../common/workloads/hidden-values.ts';
import { longestTaskStopMs } from '../../../common/workloads/tasks/containers.ts';
import { isSameReport } from '../../../common/workloads/tasks/status.ts';
import type { AssignmentsMessage } from '../../../proto/gen/swarm/dispatcher.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import {
  type ContainerStatus,
  TaskReason,
  TaskState,
  TaskStatus,
} from '../../../proto/gen/swarm/types.ts';
import type { Container, StopOptions, TaskSupervisor } from '../../engine/types.ts';
import { type Controller, TaskExitError } from '../controller.ts';
import { withHeldGrants } from '../grants.ts';
import { Assigned } from './assigned.ts';
import { failureState } from './next-step.ts';
import { startRefusal } from './start-refusal.ts';
import type { TaskDb } from './task-db.ts';
import { TaskManager } from './task-manager.ts';

export interface WorkerComponents {
  readonly db: TaskDb;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Throws when the task is of a kind that this node cannot run. */
  readonly controllerFor: (task: Task) => Controller;
  /** Called with the tasks of the last run, before they resume. */
  readonly recover: (tasks: readonly Task[]) => Promise<void>;
  readonly report: (taskId: string, status: TaskStatus) => void;
  /** Removes what is left of tasks that this node was told to forget, given those it keeps. */
  readonly sweep: (keep: ReadonlySet<string>) => Promise<void>;
}

const STOP_MS = 1_000;
/** How long after its grace period a task that does not end may hold up a host shutdown. */
const SHUTDOWN_MARGIN_MS = 60_000;

/** Runs exactly the tasks that are assigned to this node, also while no manager can be reached. */
export class Worker implements TaskSupervisor {
  readonly #components: WorkerComponents;
  readonly #managers = new Map<string, TaskManager>();
  readonly #removals = new Map<string, Promise<void>>();
  readonly #listeners = new Listeners<[task: Task]>();
  #sweeping: Promise<void> = Promise.resolve();
  #isShuttingDown = false;
  readonly assigned = new Assigned();

  constructor(components: WorkerComponents) {
    this.#components = components;
  }

  /** Goes on with the tasks of the last run. */
  async start(): Promise<void> {
    const stored = await this.#components.db.load();
    await this.#components.recover(stored.map(({ task }) => task));
    for (const { task, status } of stored) this.#lead(task, status);
  }

  /**
   * Leaves the tasks running. Removals that take long are left to the next start, which finds the
   * task in the database still.
   */
  async stop(): Promise<void> {
    await Promise.all([...this.#managers.values()].map((manager) => manager.close()));
    const removals = Promise.all([...this.#removals.values(), this.#sweeping]);
    await endsWithin(this.#components.clock, STOP_MS, removals);
  }

  /**
   * For a host shutdown: stops all tasks in parallel and starts no more. Network attachments stay,
   * so that standalone containers keep their addresses across the reboot.
   */
  async shutDown(): Promise<void> {
    this.#isShuttingDown = true;
    const { clock } = this.#components;
    const stops = [...this.#managers.values()].flatMap((manager) => {
      if (manager.task.spec?.runtime?.$case !== 'container') return [];
      const timeoutMs = longestTaskStopMs(manager.task) + SHUTDOWN_MARGIN_MS;
      return [endsWithin(clock, timeoutMs, manager.shutDown())];
    });
    await Promise.all(stops);
  }

  /** Ends every task and forgets it. */
  async removeAll(): Promise<void> {
    for (const taskId of this.#managers.keys()) this.#remove(taskId);
    await Promise.all(this.#removals.values());
  }

  tasks(): readonly Task[] {
    return [...this.#managers.values()].map(({ task }) => task);
  }

  task(id: string): Task | undefined {
    return this.#managers.get(id)?.task;
  }

  /** Those that have not ended, as far as the managers and this node know. */
  liveTasks(): readonly Task[] {
    return [...this.#managers.values()]
      .filter(({ task, status }) => isLive(task.status) && isLive(status))
      .map(({ task }) => task);
  }

  runningTasks(): { task: Task; container: ContainerStatus }[] {
    return [...this.#managers.values()].flatMap(({ task, status: { state, container } }) =>
      state === TaskState.RUNNING && container ? [{ task, container }] : [],
    );
  }

  async restart(container: Container, options: StopOptions): Promise<void> {
    if (await this.#managers.get(container.taskId)?.restart(options)) return;
    throw this.startRefusal(container);
  }

  startRefusal(container: Container): Error {
    return startRefusal(container, this.#managers.get(container.taskId));
  }

  awaitsHandover(taskId: string): boolean {
    const task = this.#managers.get(taskId)?.task;
    return task?.desiredState === TaskState.READY && Boolean(task.prepared || task.replaces);
  }

  /** Whether any task is STARTING. */
  get isStarting(): boolean {
    for (const { status } of this.#managers.values()) {
      if (status.state === TaskState.STARTING) return true;
    }
    return false;
  }

  /** Calls `listener` with every task that is assigned or changed from now on. */
  onTask(listener: (task: Task) => void): () => void {
    return this.#listeners.add(listener);
  }

  /** Rejects when the message does not follow the one before. */
  async apply(message: AssignmentsMessage): Promise<void> {
    const { run, remove, complete } = this.assigned.take(message);
    const gone = complete ? this.#othersThan(run) : remove;
    for (const taskId of gone) this.#remove(taskId);
    if (complete) for (const task of run) this.#reportIfMissed(task);
    await Promise.all(run.map((task) => this.#run(task)));
    if (complete) this.#sweep();
  }

  /** Starts a reserve task, or first removes its ended run. The next complete assignments remove it. */
  async startReserve(task: Task): Promise<void> {
    this.#remove(task.id);
    if (this.#removals.has(task.id) || this.#isShuttingDown) return;
    // At once, so that assignments that arrive meanwhile find it.
    this.#lead(task, task.status ?? TaskStatus.fromPartial({}));
    await this.#run(task);
  }

  /** The managers may lack a status from before a restart, or have been restored from a backup. */
  #reportIfMissed({ id, status: stored }: Task): void {
    const status = this.#managers.get(id)?.status;
    if (status && !(stored && isSameReport(stored, status))) this.#components.report(id, status);
  }

  /** In the background, and not of what is being removed gently at this moment. */
  #sweep(): void {
    const keep = new Set([...this.#managers.keys(), ...this.#removals.keys()]);
    this.#sweeping = this.#sweeping.then(() => this.#components.sweep(keep));
  }

  #othersThan(tasks: readonly Task[]): string[] {
    const kept = new Set(tasks.map(({ id }) => id));
    return [...this.#managers.keys()].filter((id) => !kept.has(id));
  }

  async #run(order: Task): Promise<void> {
    const { db, logger } = this.#components;
    const manager = this.#managers.get(order.id);
    const task = withHeldGrants(order, manager?.task);
    // A full disk keeps no order from being followed: it may be to stop what fills it. After a restart the
    // managers give it again.
    await db.putTask(task).catch((error) => {
      logger.warn({ taskId: task.id, err: errorMessage(error) }, 'failed to store task');
    });
    if (manager) manager.update(task);
    else if (!this.#isShuttingDown) this.#lead(task, task.status ?? TaskStatus.fromPartial({}));
    this.#listeners.emit(task);
  }

  #lead(task: Task, status: TaskStatus): void {
    const { clock, logger } = this.#components;
    const report = (taskId: string, next: TaskStatus) => this.#report(taskId, next);
    let controller: Controller;
    let problem: unknown;
    try {
      controller = this.#components.controllerFor({ ...task, status });
    } catch (error) {
      controller = brokenController;
      problem = error;
    }
    const first = problem ? unresolved(status, problem, new Date(clock.now())) : status;
    const components = { controller, clock, logger, report };
    const manager = new TaskManager(components, { task, status: first });
    this.#managers.set(task.id, manager);
    if (first !== status) report(task.id, first);
    manager.start();
  }

  #report(taskId: string, status: TaskStatus): void {
    const { db, report, logger } = this.#components;
    if (!this.task(taskId)?.isReserve) report(taskId, status);
    // Until it runs, a task that is begun anew finds what it has: its container tells how far it is.
    if (status.state < TaskState.RUNNING) return;
    db.putStatus(taskId, status).catch((error) => {
      logger.warn({ taskId, err: errorMessage(error) }, 'failed to store task status');
    });
  }

  /** In the background: a container may take its grace to end. */
  #remove(taskId: string): void {
    const manager = this.#managers.get(taskId);
    if (!manager) return;
    const { db, logger } = this.#components;
    this.#managers.delete(taskId);
    const removal = manager
      .remove()
      .then(() => db.remove(taskId))
      .catch((error) => {
        logger.warn(
          { taskId, err: errorMessage(error) },
          'failed to remove task, leaving it for the next cleanup',
        );
      })
      .finally(() => this.#removals.delete(taskId));
    this.#removals.set(taskId, removal);
  }
}

function isLive(status: TaskStatus | undefined): boolean {
  return (status?.state ?? TaskState.NEW) <= TaskState.RUNNING;
}

/** A task that no controller can be made for has failed before it began. */
function unresolved(status: TaskStatus, error: unknown, timestamp: Date): TaskStatus {
  if (status.state > TaskState.RUNNING) return status;
  const state = failureState(status.state);
  return {
    ...status,
    state,
    timestamp,
    message: 'resolving controller failed',
    err: withoutHiddenValues(errorMessage(error)),
    reason: TaskReason.OTHER,
    sidecar: undefined,
  };
}

const refuse = async () => {
  throw new TaskExitError(1, 'the task has no controller');
};

const brokenController: Controller = {
  prepare: refuse,
  start: refuse,
  wait: refuse,
  shutdown: async () => undefined,
  remove: async () => undefined,
  status: () => undefined,
};
