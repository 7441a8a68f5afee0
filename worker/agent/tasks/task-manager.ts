import { isDeepStrictEqual } from 'node:util';
import { unlessAborted } from '../../../common/async/abort.ts';
import { type BackoffPolicy, backoffMs } from '../../../common/async/backoff.ts';
import { type Clock, sleep } from '../../../common/async/clock.ts';
import { type Deferred, deferred } from '../../../common/async/deferred.ts';
import { Trigger } from '../../../common/async/trigger.ts';
import { errorMessage, SwarmError } from '../../../common/base/errors.ts';
import { preparingMessage } from '../../../common/docker/images/pull-progress.ts';
import type { Logger } from '../../../common/log/logger.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskReason, TaskState, TaskStatus } from '../../../proto/gen/swarm/types.ts';
import type { StopOptions } from '../../engine/types.ts';
import {
  type Cause,
  type Controller,
  isTransient,
  type Note,
  TemporaryError,
} from '../controller.ts';
import { type FailureStatus, failureStatus } from './failure-status.ts';
import {
  COMPLETED,
  failureState,
  getsReplaced,
  nextStep,
  type Operation,
  type Step,
} from './next-step.ts';

export interface TaskManagerComponents {
  readonly controller: Controller;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called with every status that differs from the one before. */
  readonly report: (taskId: string, status: TaskStatus) => void;
}

const RETRY: BackoffPolicy = { initialMs: 1_000, maxMs: 30_000 };
const PROGRESS_MS = 3_000;

class Superseded extends Error {}

/** Leads one task from assignment to its end, one operation of its controller at a time. */
export class TaskManager {
  readonly #components: TaskManagerComponents;
  readonly #closing = new AbortController();
  readonly #updated = new Trigger();
  readonly #entered = new Trigger();
  #task: Task;
  #status: TaskStatus;
  /** The message of the status while the controller has no notice. */
  #note: Note;
  #toldAt = 0;
  #isRemoved = false;
  #hostShutdownAt: number | undefined;
  #inFlight: { step: Step; abort: AbortController } | undefined;
  /** Resolves when the task ends. Only a restart creates it. */
  #ended: Deferred<false> | undefined;
  #loop: Promise<void> = Promise.resolve();

  constructor(components: TaskManagerComponents, init: { task: Task; status: TaskStatus }) {
    this.#components = components;
    this.#task = init.task;
    this.#status = init.status;
    const { message, reason, sidecar, state } = init.status;
    const plain = state === TaskState.RUNNING ? 'started' : 'starting';
    this.#note = isTransient(reason) ? { message: plain } : { message, reason, sidecar };
  }

  get task(): Task {
    return this.#task;
  }

  get status(): TaskStatus {
    return this.#status;
  }

  start(): void {
    this.#loop = this.#run();
  }

  /** Takes newer orders. Desired states do not go back. */
  update(task: Task): void {
    if (task.desiredState < this.#task.desiredState) return;
    this.#task = task;
    this.#components.controller.update?.(task);
    if (this.#inFlight && !isDeepStrictEqual(this.#inFlight.step, this.#nextStep())) {
      this.#inFlight.abort.abort(new Superseded('superseded by a task update'));
    }
    this.#updated.fire();
  }

  /** Restarts the task's containers in place. False if the task does not run, or ends first. */
  async restart(options: StopOptions): Promise<boolean> {
    const step = this.#nextStep();
    if (step.kind !== 'run' || !['start', 'wait'].includes(step.operation)) return false;
    const started = this.#components.controller.restart?.(options, () =>
      this.#inFlight?.abort.abort(new Superseded('superseded by a restart')),
    );
    if (!started) return false;
    this.#ended ??= deferred<false>();
    const outcome = Promise.race([started.then(() => true), this.#ended.promise]);
    return unlessAborted(outcome, this.#closing.signal).catch((error: unknown) => {
      if (!(error instanceof Superseded)) throw error;
      if (this.#isRemoved) return false;
      throw new SwarmError('SWM_UNAVAILABLE', 'the daemon stopped during the restart');
    });
  }

  /** Stops the task for a host shutdown; resolves when it has ended. */
  async shutDown(): Promise<void> {
    if (this.#task.desiredState < TaskState.SHUTDOWN)
      this.#hostShutdownAt = this.#components.clock.now();
    this.update({ ...this.#task, desiredState: TaskState.SHUTDOWN });
    const closing = this.#closing.signal;
    while (this.#status.state <= TaskState.RUNNING && !closing.aborted) {
      await this.#entered.wait(closing).catch(() => undefined);
    }
  }

  /** Stops leading the task and leaves it as it is. */
  async close(): Promise<void> {
    this.#closing.abort(new Superseded('the agent is stopping'));
    await this.#loop;
  }

  /** Ends the task and removes what it left. */
  async remove(): Promise<void> {
    this.#isRemoved = true;
    await this.close();
    await this.#components.controller.remove();
  }

  async #run(): Promise<void> {
    const closing = this.#closing.signal;
    if (this.#status.state > TaskState.RUNNING) await this.#stopUnmanaged(closing);
    let failures = 0;
    while (!closing.aborted) {
      const step = this.#nextStep();
      try {
        if (step.kind === 'idle') await this.#updated.wait(closing);
        else if (step.kind === 'enter') this.#enter(step.state, { message: step.message });
        else await this.#perform(step, closing);
        failures = 0;
      } catch (error) {
        if (closing.aborted) return;
        if (error instanceof Superseded) continue;
        if (error instanceof TemporaryError) await this.#pause(error, failures++);
        else this.#fail(error);
      }
    }
  }

  /**
   * Up to 0.4.0, a user could start a finished task's container. Without a successor it may be all that
   * serves, so it stays.
   */
  async #stopUnmanaged(closing: AbortSignal): Promise<void> {
    const { controller, logger } = this.#components;
    if (!getsReplaced(this.#task, this.#status.state)) return;
    await controller
      .shutdown(closing, () => {})
      .catch((error: unknown) => {
        const facts = { taskId: this.#task.id, err: errorMessage(error) };
        logger.warn(facts, "failed to stop a finished task's container");
      });
  }

  #nextStep(): Step {
    return nextStep(this.#task.desiredState, this.#status.state);
  }

  async #perform(step: Step & { kind: 'run' }, closing: AbortSignal): Promise<void> {
    const abort = new AbortController();
    this.#inFlight = { step, abort };
    const signal = AbortSignal.any([abort.signal, closing]);
    let outcome: unknown;
    try {
      outcome = await this.#operation(step.operation)(signal);
      if (step.operation === 'shutdown' && this.#exitedBeforeHostShutdown()) {
        await this.#operation('wait')(signal);
        outcome = 'complete';
      }
    } finally {
      this.#inFlight = undefined;
    }
    const { state, message } = outcome === 'complete' ? COMPLETED : step;
    this.#enter(state, { message, ...this.#endOf(state) });
  }

  /** Such a task is reported with its exit code, or a finished job would run again. */
  #exitedBeforeHostShutdown(): boolean {
    if (this.#hostShutdownAt === undefined) return false;
    return (this.#components.controller.exitedAt?.() ?? Infinity) < this.#hostShutdownAt;
  }

  #endOf(state: TaskState): Partial<FailureStatus> {
    if (state === TaskState.COMPLETE)
      return { reason: this.#components.controller.exitReason?.() ?? TaskReason.EXITED };
    if (state !== TaskState.SHUTDOWN) return {};
    const warning = this.#components.controller.stopWarning?.();
    const failure = warning && failureStatus(warning);
    if (this.#hostShutdownAt !== undefined)
      return { err: failure?.err ?? '', reason: TaskReason.HOST_REBOOTED };
    return failure ?? {};
  }

  #operation(operation: Operation): (signal: AbortSignal) => Promise<unknown> {
    const { controller } = this.#components;
    if (operation === 'wait') this.#addEphemeralVolume();
    if (operation !== 'prepare') {
      return (signal) =>
        controller[operation](signal, (message, cause) => this.#refresh(message, cause));
    }
    this.#toldAt = this.#components.clock.monotonic();
    return (signal) => controller.prepare(signal, (progress) => this.#tell(progress, signal));
  }

  /** How far the preparations are. Each time is a write for the managers. */
  #tell(progress: string, signal: AbortSignal): void {
    const now = this.#components.clock.monotonic();
    if (signal.aborted || now - this.#toldAt < PROGRESS_MS) return;
    this.#toldAt = now;
    this.#refresh(preparingMessage(progress));
  }

  /** The status of a task that an earlier release started lacks it. */
  #addEphemeralVolume(): void {
    const { container } = this.#status;
    const ephemeralVolume = this.#components.controller.status()?.container.ephemeralVolume;
    if (!container || container.ephemeralVolume || !ephemeralVolume) return;
    this.#status = { ...this.#status, container: { ...container, ephemeralVolume } };
    this.#components.report(this.#task.id, this.#status);
  }

  #refresh(text?: string, cause: Cause = {}): void {
    if (text !== undefined) this.#note = { message: text, ...cause };
    const { message, reason, sidecar, subject } =
      this.#components.controller.notice?.() ?? this.#note;
    const { container } = this.#status;
    const known = container && this.#components.controller.status();
    const { listening, anyPort, partialPort, sidecars, hasPeers, pid } = known?.container ?? {};
    const isSame =
      (!pid || pid === container?.pid) &&
      listening === container?.listening &&
      anyPort === container?.anyPort &&
      partialPort === container?.partialPort &&
      hasPeers === container?.hasPeers &&
      isDeepStrictEqual(sidecars, container?.sidecars);
    if (message === this.#status.message && isSame) return;
    this.#status = {
      ...this.#status,
      message,
      reason,
      sidecar: sidecar || undefined,
      subject,
      // A restart changes the PID, and any host port that the node chose.
      portStatus: pid ? known?.ports : this.#status.portStatus,
      container: container && {
        ...container,
        pid: pid || container.pid,
        listening,
        partialPort,
        ...(anyPort && { anyPort }),
        ...(sidecars && { sidecars }),
        ...(hasPeers && { hasPeers }),
      },
    };
    this.#components.report(this.#task.id, this.#status);
  }

  #enter(state: TaskState, change: { message: string } & Partial<FailureStatus>): void {
    // The client of a one-off job attaches to the container before it starts.
    const reportedFrom = this.#task.oneOff ? TaskState.READY : TaskState.STARTING;
    const known = state >= reportedFrom ? this.#components.controller.status() : undefined;
    const container = known?.container ?? this.#status.container;
    const { exitCode, ...texts } = change;
    this.#note = { message: change.message };
    const endsEarly = state > TaskState.RUNNING && this.#status.state < TaskState.RUNNING;
    const neverStarted = endsEarly && this.#components.controller.neverStarted?.();
    this.#status = {
      ...TaskStatus.fromPartial({ state, ...texts }),
      timestamp: new Date(this.#components.clock.now()),
      container: container && exitCode !== undefined ? { ...container, exitCode } : container,
      portStatus: known?.ports ?? this.#status.portStatus,
      ...(neverStarted ? { neverStarted } : {}),
    };
    this.#components.report(this.#task.id, this.#status);
    this.#entered.fire();
    if (state > TaskState.RUNNING) this.#ended?.resolve(false);
  }

  #fail(error: unknown): void {
    const failure = failureStatus(error);
    const state = failureState(this.#status.state);
    this.#components.logger.info(
      { taskId: this.#task.id, err: failure.err },
      `task ${TaskState[state]}`,
    );
    // The message stays what the task was doing when it failed, as `service ps` shows the error.
    this.#enter(state, { message: this.#note.message, ...failure });
  }

  async #pause(error: TemporaryError, failures: number): Promise<void> {
    const { clock, logger } = this.#components;
    logger.warn({ taskId: this.#task.id, err: error.message }, 'task operation failed, will retry');
    const delay = backoffMs(RETRY, failures + 1);
    const abort = new AbortController();
    const signal = AbortSignal.any([abort.signal, this.#closing.signal]);
    await Promise.race([sleep(clock, delay, signal), this.#updated.wait(signal)]).catch(() => {});
    abort.abort();
  }
}
