import { setMaxListeners } from 'node:events';
import { isDeepStrictEqual } from 'node:util';
import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import { onAbort, unlessAborted } from '../../../common/async/abort.ts';
import { errorMessage, isSwarmError } from '../../../common/base/errors.ts';
import { identityOf } from '../../../common/docker/logs/log-selector.ts';
import type { Logger } from '../../../common/log/logger.ts';
import { withoutHiddenValues } from '../../../common/workloads/hidden-values.ts';
import { healthUnknownText, sidecarText } from '../../../common/workloads/tasks/errors.ts';
import type { NetDriverApi } from '../../../netdriver/index.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import type { ContainerSpec } from '../../../proto/gen/swarm/specs.ts';
import {
  type ContainerStatus,
  type PortStatus,
  TaskReason,
} from '../../../proto/gen/swarm/types.ts';
import { failureReason, withReason } from '../../engine/failure-reason.ts';
import type { StopOptions } from '../../engine/types.ts';
import {
  type Controller,
  isTransient,
  type Note,
  type Report,
  SidecarError,
  type StartOutcome,
  TemporaryError,
} from '../controller.ts';
import { TaskAllowLists } from './allow-lists.ts';
import { exitReason, lostWithHost } from './exit-error.ts';
import { AnyPortWatch } from './readiness/any-port-watch.ts';
import { PartialPortWatch } from './readiness/partial-port-watch.ts';
import { portStatus } from './readiness/port-status.ts';
import { PortWatch, type PortWatchComponents } from './readiness/port-watch.ts';
import { ResponseGate } from './readiness/response-gate.ts';
import type { SecondWriters } from './second-writers.ts';
import { Sidecars } from './sidecars.ts';
import { ephemeralVolumeOf } from './slot-volumes.ts';
import { TaskContainer, type TaskContainerComponents } from './task-container.ts';
import { TaskRestart } from './task-restart.ts';

const NOTICE_EVENTS: readonly string[] = ['health_unknown', 'health_known', 'pause', 'unpause'];

export interface ContainerControllerComponents
  extends PortWatchComponents,
    TaskContainerComponents {
  readonly netdriver: Pick<
    NetDriverApi,
    | 'renewGrant'
    | 'enableService'
    | 'disableService'
    | 'listeners'
    | 'partialPort'
    | 'openRequests'
    | 'hasPeers'
    | 'setBackup'
  >;
  readonly logger: Logger;
  readonly secondWriters: SecondWriters;
}

/** A task of containers: a main one and its sidecars. It ends only when all of them have stopped. */
export class ContainerController implements Controller {
  readonly #components: ContainerControllerComponents;
  readonly #task: Task;
  readonly #main: TaskContainer;
  readonly #sidecars: Sidecars;
  readonly #restart: TaskRestart;
  readonly #ports: PortWatch;
  readonly #anyPort: AnyPortWatch;
  readonly #partialPort: PartialPortWatch;
  readonly #responses: ResponseGate;
  readonly #allowLists: TaskAllowLists;
  #canary: Task['canary'];
  #owner: Task['owner'];
  #isListening = false;
  #hasPeers = false;
  /** Shared, because the removal of a task may interrupt its shutdown. */
  #preStop: Promise<void> | undefined;
  #stopWarning: Error | undefined;
  /** Set while an unhealthy task stops: its state stays RUNNING for up to the grace period. */
  #unhealthy: Note | undefined;

  constructor(
    components: ContainerControllerComponents,
    init: { task: Task; spec: ContainerSpec },
  ) {
    this.#components = components;
    this.#task = init.task;
    this.#canary = init.task.canary;
    this.#owner = init.task.owner;
    this.#main = new TaskContainer(components, init);
    this.#sidecars = new Sidecars(components, init.task, this.#main);
    this.#restart = new TaskRestart(this.#main, this.#sidecars.containers);
    this.#ports = new PortWatch(components, init.task, () => this.#main.find());
    this.#anyPort = new AnyPortWatch(components, init.task, () => this.#main.find());
    this.#partialPort = new PartialPortWatch(components, init.task, () => this.#main.find());
    this.#allowLists = new TaskAllowLists(components, init.task, () => this.#main.find());
    this.#responses = new ResponseGate(components.clock, init.task);
  }

  async prepare(signal: AbortSignal, reportProgress: (progress: string) => void): Promise<void> {
    await this.#main.prepare(signal, reportProgress);
    await this.#sidecars.prepare(signal, reportProgress);
  }

  async start(signal: AbortSignal, report: Report): Promise<StartOutcome> {
    if (this.#restart.isInProgress) await this.#stopForRestart(signal);
    if (await this.#launch(signal, report)) return 'running';
    // An exited task must not pass through RUNNING: a start-first update would stop its predecessor.
    await this.wait(signal, () => {});
    return 'complete';
  }

  async wait(signal: AbortSignal, report: Report): Promise<void> {
    this.#unhealthy = undefined;
    // The record of a start is not synced, so a power cut may undo it.
    if (this.#main.find()?.state.status === 'created') throw lostWithHost();
    if (this.#restart.isInProgress) await this.#restartRunning(signal, report);
    // The previous daemon may have stored the task, but not the container.
    this.#reconcileMark();
    this.#reconcileAllowLists();
    await this.#stoppingOnFailure(signal, (ended) => {
      this.#followNotices(ended, report);
      this.#ports.follow(ended, report);
      this.#anyPort.follow(ended, report);
      this.#partialPort.follow(ended, report);
      const running = this.#sidecars.during(this.#main.wait(ended, report), ended, report);
      return this.#responses.during(running, ended).catch((error: unknown) => {
        if (failureReason(error) === TaskReason.UNHEALTHY) {
          const sidecar = error instanceof SidecarError ? error.sidecar : '';
          const message = sidecarText(sidecar, 'unhealthy, stopping');
          this.#unhealthy = { message, reason: TaskReason.UNHEALTHY, sidecar };
          report();
        }
        throw error;
      });
    });
    await this.shutdown(signal);
  }

  restart(options: StopOptions, interrupt: () => void): Promise<void> | undefined {
    return this.#restart.request(options, interrupt);
  }

  update(task: Task): void {
    const { canary } = task;
    this.#allowLists.update(task);
    this.#reconcileAllowLists();
    this.#responses.update(task);
    this.#ports.update(task);
    this.#canary = canary;
    this.#owner = task.owner;
    this.#reconcileMark();
  }

  async shutdown(signal: AbortSignal, report?: Report): Promise<void> {
    if (this.#restart.isInProgress) await this.#restart.cancel();
    await this.#stop(signal, {}, report);
  }

  async remove(): Promise<void> {
    const { engine, volumes } = this.#components;
    const containers = this.#inStopOrder().flatMap((one) => one.find() ?? []);
    for (const container of containers) await volumes.record(this.#task, container);
    await this.shutdown(new AbortController().signal);
    const task = identityOf({ ...this.#task, owner: this.#owner });
    for (const { id } of containers) {
      await engine.remove(id, { force: true, volumes: true, task }).catch((error: unknown) => {
        if (!isSwarmError(error, 'SWM_NOT_FOUND')) throw error;
      });
    }
  }

  status(): { container: ContainerStatus; ports: PortStatus | undefined } | undefined {
    const container = this.#main.find();
    if (!container) return undefined;
    const { pid, exitCode, status, health } = container.state;
    const isReady =
      status === 'running' &&
      (health === 'healthy' || this.#isListening) &&
      this.#sidecars.containers.every(({ hasHealthCheck }) => hasHealthCheck);
    const items = this.#sidecars.status();
    const ephemeralVolume = [container, ...this.#sidecars.containers.map((one) => one.find())]
      .map((one) => one && ephemeralVolumeOf(this.#task, one))
      .find(Boolean);
    const requestsCut = this.#inStopOrder().reduce(
      (sum, one) => sum + (one.find()?.requestsCut ?? 0),
      0,
    );
    return {
      container: {
        containerId: container.id,
        pid,
        exitCode: status === 'running' ? 0 : exitCode,
        homemadeImageBytes: this.#main.localOnlyImageBytes,
        ...(this.#ports.status && { listening: this.#ports.status }),
        ...(this.#anyPort.status && { anyPort: this.#anyPort.status }),
        ...(this.#partialPort.status && { partialPort: this.#partialPort.status }),
        ...(isReady ? { ready: true } : {}),
        ...(items.length > 0 && { sidecars: { items } }),
        ...(ephemeralVolume && { ephemeralVolume }),
        ...(requestsCut > 0 && { requestsCut }),
        ...(this.#hasPeers && { hasPeers: true }),
      },
      ports: portStatus(this.#task, container),
    };
  }

  stopWarning(): Error | undefined {
    return this.#stopWarning;
  }

  notice(): Note | undefined {
    if (this.#unhealthy) return this.#unhealthy;
    for (const one of this.#inStopOrder()) {
      const { id = '', probeError: error, restart, state } = one.find() ?? {};
      if (state?.status === 'paused' && !restart?.isDue) {
        const cause = { reason: TaskReason.PAUSED, sidecar: one.name, subject: id.slice(0, 12) };
        return { message: sidecarText(one.name, 'paused'), ...cause };
      }
      if (!error) continue;
      const message = sidecarText(one.name, healthUnknownText(withoutHiddenValues(error)));
      return { message, reason: TaskReason.HEALTH_UNKNOWN, sidecar: one.name };
    }
    return undefined;
  }

  exitedAt(): number | undefined {
    if (this.#restart.wasCancelled) return undefined;
    return this.#main.find()?.state.finishedAt || undefined;
  }

  exitReason(): TaskReason {
    return exitReason(this.#task, this.#main.find()?.stoppedByUser);
  }

  neverStarted(): boolean {
    return this.#main.neverStarted();
  }

  /** Starts the containers that await it, and waits until the task is ready. False if one has exited. */
  async #launch(signal: AbortSignal, report: Report): Promise<boolean> {
    await this.#stoppingOnFailure(signal, async (ended) => {
      this.#followNotices(ended, report);
      if (this.#isMarkStale()) await this.#applyMark();
      await this.#allowLists.apply();
      await this.#components.secondWriters.start(
        { task: this.#task, container: this.#main.require() },
        { signal: ended, report },
        () => this.#main.start(ended, report),
      );
      // Its dependents wait for the PID.
      if (this.#task.serviceAnnotations?.labels[STACK_LABEL]) report();
      this.#ports.follow(ended);
      this.#anyPort.begin(ended);
      await this.#sidecars.start(ended, report, () => this.#restart.resolve());
      await this.#sidecars.during(this.#untilReady(ended, report), ended);
    });
    const isUp = !this.#sidecars.hasFailed && (await this.#enableService());
    if (this.#restart.isInProgress) await this.#restart.finish();
    return isUp;
  }

  /** Takes the task out of its services first, so that no request meets its end. */
  async #stop(signal: AbortSignal, options: StopOptions, report?: Report): Promise<void> {
    const alive = this.#inStopOrder().filter(({ isAlive }) => isAlive);
    if (alive.length === 0) return;
    if (report) this.#reportPeers(report);
    if (report && this.#hasOpenRequests())
      report('finishing requests', { reason: TaskReason.FINISHING_REQUESTS });
    if (this.#main.isAlive) await this.#disableService();
    signal.throwIfAborted();
    // The engine drains a single container without hooks as part of its stop.
    if (alive.length > 1 || alive.some((one) => one.hasHooks('pre-stop'))) {
      for (const one of alive) await one.drain(options.timeout);
      this.#preStop ??= this.#runPreStop(alive);
      await unlessAborted(this.#preStop, signal);
    }
    for (const one of alive) await one.stop(options);
  }

  /** A task's state never goes back, so only its reason tells the managers that it does not serve. */
  async #restartRunning(signal: AbortSignal, report: Report): Promise<void> {
    const restarting: Report = (phase) =>
      report(phase && `restart requested: ${phase}`, { reason: TaskReason.RESTARTING });
    restarting('stopping');
    await this.#stopForRestart(signal);
    if (this.#restart.isInProgress) {
      restarting('starting');
      this.#responses.endHold();
      await this.#launch(signal, restarting);
    }
    signal.throwIfAborted();
    report('started');
  }

  #stopForRestart(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    return this.#stoppingOnFailure(signal, async (ended) => {
      const options = await this.#restart.begin(ended);
      if (!options) return;
      // The user's timeout may be endless, and must not hold up the daemon's stop.
      await unlessAborted(this.#stop(ended, options), ended);
      this.#preStop = undefined;
      this.#stopWarning = undefined;
    });
  }

  #followNotices(ended: AbortSignal, report: Report): void {
    const unsubscribe = this.#components.engine.onEvent(({ action, id }) => {
      if (!NOTICE_EVENTS.includes(action)) return;
      if (!this.#inStopOrder().some((one) => one.find()?.id === id)) return;
      // The load balancers must avoid a paused task by the time that it is reported.
      if (this.#ports.status) this.#ports.sample();
      report();
    });
    onAbort(ended, unsubscribe);
    // The previous daemon may have left a notice that no longer holds.
    if (isTransient(this.#task.status?.reason) || this.notice()) report();
  }

  /** A deploy waits for the end of such a task, to tell whether any was cut. */
  #hasOpenRequests(): boolean {
    if (!this.#main.isAlive || !this.#ports.status) return false;
    return this.#components.netdriver.openRequests(this.#main.require().id, 'all') > 0;
  }

  /** Over their open connections it keeps answering in place of its successor, so the site check waits for its end. */
  #reportPeers(report: Report): void {
    if (!this.#main.isAlive || !this.#task.serviceAnnotations?.labels[STACK_LABEL]) return;
    this.#hasPeers = this.#components.netdriver.hasPeers(this.#main.require().id);
    if (this.#hasPeers) report();
  }

  #isMarkStale(): boolean {
    const container = this.#main.find();
    return container !== undefined && !isDeepStrictEqual(container.canary, this.#canary);
  }

  async #applyMark(): Promise<void> {
    await this.#components.engine.setCanary(this.#main.require().id, this.#canary);
  }

  #reconcileMark(): void {
    if (!this.#isMarkStale()) return;
    this.#applyMark().catch((error: unknown) =>
      this.#warn(error, 'failed to update the canary mark'),
    );
  }

  #reconcileAllowLists(): void {
    this.#allowLists
      .apply()
      .catch((error: unknown) =>
        this.#warn(error, 'failed to update the allow lists of published ports'),
      );
  }

  #inStopOrder(): TaskContainer[] {
    return [this.#main, ...this.#sidecars.containers].reverse();
  }

  /** `ended` aborts before the stop: a port that opens during the grace period must not count. */
  async #stoppingOnFailure(
    signal: AbortSignal,
    step: (ended: AbortSignal) => Promise<void>,
  ): Promise<void> {
    const done = new AbortController();
    const ended = AbortSignal.any([done.signal, signal]);
    // Each sidecar adds a few waits.
    setMaxListeners(0, ended);
    try {
      await step(ended).finally(() => done.abort(new Error('the step has ended')));
    } catch (error) {
      if (!signal.aborted) this.#restart.reject(error);
      if (!(error instanceof TemporaryError)) {
        signal.throwIfAborted();
        await this.shutdown(signal);
      }
      throw error;
    }
  }

  /** Also resolves when the container exits. The wait for ports begins once the health check passes. */
  async #untilReady(signal: AbortSignal, report: Report): Promise<void> {
    const { engine } = this.#components;
    const { hasHealthCheck, holdsTraffic } = this.#main;
    const { id } = this.#main.require();
    await this.#main.untilHealthy(signal);
    if (this.#task.listenWait) {
      await Promise.race([
        this.#ports.untilOpen(signal, report),
        engine.wait(id, 'not-running', signal),
      ]);
    }
    if (this.#responses.isHolding && this.#main.isAlive) {
      // Also ends when the container exits or turns unhealthy.
      await Promise.race([this.#responses.untilAdmitted(signal, report), this.#main.wait(signal)]);
    }
    signal.throwIfAborted();
    // A check may have held the task when an earlier run of the daemon created its container.
    if ((holdsTraffic || this.#task.responseCheck) && !this.#sidecars.hasFailed)
      await engine.admitTraffic(id);
    if (holdsTraffic || !hasHealthCheck)
      this.#isListening = await unlessAborted(engine.serves(id), signal);
    // This wait follows the admission, since a server may resolve its service's name before it listens.
    if (this.#anyPort.isWaiting)
      await Promise.race([
        this.#anyPort.untilSettled(signal),
        engine.wait(id, 'not-running', signal),
      ]);
    if (this.#ports.status?.closed.length) this.#ports.sample();
  }

  /** False if the container has exited. */
  async #enableService(): Promise<boolean> {
    const container = this.#main.find();
    if (container?.state.status !== 'running') return this.#main.isAlive;
    // It has no sandbox of its own.
    if (this.#task.oneOff?.joinedContainerId) return true;
    try {
      await this.#components.netdriver.enableService(container.id);
      return true;
    } catch (error) {
      // An exited container loses its sandbox before its status changes.
      if (isSwarmError(error, 'SWM_NOT_FOUND')) return false;
      throw withReason(error, TaskReason.NETWORK_FAILED);
    }
  }

  async #disableService(): Promise<void> {
    try {
      await this.#components.netdriver.disableService(this.#main.require().id);
    } catch (error) {
      this.#warn(error, 'failed to remove task from load balancing');
    }
  }

  /** All hooks run before the first stop signal, since they may need each other's containers. Never rejects. */
  async #runPreStop(containers: readonly TaskContainer[]): Promise<void> {
    const unending = new AbortController().signal;
    for (const one of containers) {
      if (!one.isAlive) continue;
      await one.runHooks('pre-stop', unending).catch((error: unknown) => {
        this.#stopWarning ??= one.name ? new SidecarError(one.name, error) : (error as Error);
        this.#warn(error, 'pre-stop hook failed');
      });
    }
  }

  #warn(error: unknown, message: string): void {
    this.#components.logger.warn({ taskId: this.#task.id, err: errorMessage(error) }, message);
  }
}
