import { unlessAborted } from '../../../common/async/abort.ts';
import { pullProgressText } from '../../../common/docker/pull-progress.ts';
import { activeOptions } from '../../../common/docker/service-option-labels.ts';
import { oomKillText, seedConflictText } from '../../../common/docker/task-errors.ts';
import { errorMessage, isSwarmError, SwarmError } from '../../../common/errors.ts';
import { newHexId } from '../../../common/ids.ts';
import type { Logger } from '../../../common/logger.ts';
import type { Random } from '../../../common/random.ts';
import type { NetDriverApi } from '../../../netdriver/index.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import type { ContainerSpec } from '../../../proto/gen/swarm/specs.ts';
import type { ContainerStatus, PortStatus } from '../../../proto/gen/swarm/types.ts';
import type { Container, EngineApi, PullState } from '../../engine/types.ts';
import {
  type Controller,
  type Report,
  type StartOutcome,
  TaskExitError,
  TemporaryError,
} from '../controller.ts';
import { createBody, stopTimeoutOf } from './create-body.ts';
import type { ReservedDevices } from './devices.ts';
import { taskEndpoints } from './endpoints.ts';
import { type Dependencies, injectedFiles } from './files.ts';
import { healthOf, UnhealthyError, watchHealth } from './health.ts';
import type { ImagePuller } from './image-puller.ts';
import { portStatus } from './port-status.ts';
import { ListenTimeoutError, PortWatch, type PortWatchComponents } from './port-watch.ts';
import { type TaskNode, taskName, templateScope } from './task-context.ts';
import type { TaskVolumes } from './task-volumes.ts';

export interface ContainerControllerComponents extends PortWatchComponents {
  readonly engine: EngineApi;
  readonly netdriver: Pick<
    NetDriverApi,
    'enableService' | 'disableService' | 'listeners' | 'setBackup'
  >;
  readonly puller: ImagePuller;
  readonly devices: ReservedDevices;
  readonly dependencies: Dependencies;
  readonly random: Random;
  readonly logger: Logger;
  readonly node: () => TaskNode;
  readonly volumes: TaskVolumes;
}

/** A task that is a container. It is found again by its task id, so a new daemon takes it over. */
export class ContainerController implements Controller {
  readonly #components: ContainerControllerComponents;
  readonly #task: Task;
  readonly #spec: ContainerSpec;
  readonly #ports: PortWatch;
  #containerId = '';
  #localOnlyImageBytes = 0;
  #isListening = false;
  #startAttempted = false;

  constructor(
    components: ContainerControllerComponents,
    init: { task: Task; spec: ContainerSpec },
  ) {
    this.#components = components;
    this.#task = init.task;
    this.#spec = init.spec;
    this.#ports = new PortWatch(components, init.task, () => this.#find());
  }

  async prepare(signal: AbortSignal, reportProgress: (progress: string) => void): Promise<void> {
    if (!this.#find()) await this.#create(signal, reportProgress);
    // READY lets the managers stop a standby's predecessor.
    if (this.#task.standby)
      await retryable(this.#components.engine.checkStart(this.#require().id, signal));
  }

  async #create(signal: AbortSignal, reportProgress: (progress: string) => void): Promise<void> {
    const { engine, puller, dependencies, random, node, volumes } = this.#components;
    const scope = templateScope(this.#task, node());
    // Made before the pull, so that a mistake in the spec shows without waiting for it.
    const body = createBody(this.#task, this.#spec, scope);
    const files = injectedFiles(this.#spec, dependencies, scope);
    const auth = this.#spec.pullOptions?.registryAuth ?? '';
    const onPullState = (pullState: PullState) => reportProgress(pullProgressText(pullState));
    const Image = await puller.ensure(this.#spec.image, auth, { signal, onPullState });
    await volumes.check(this.#task, signal);
    const slotVolumes = volumes.slotVolumes(this.#task);
    const permits = this.#task.volumePlacement?.permits;
    const endpoints = taskEndpoints(this.#task, () => newHexId(random));
    const hasApiSocket = activeOptions(this.#spec).includes('api-socket');
    await retryable(
      engine.create(
        { ...body, Image },
        {
          name: taskName(this.#task),
          task: { taskId: this.#task.id, endpoints, files, hasApiSocket, slotVolumes, permits },
          signal,
        },
      ),
    );
  }

  async start(signal: AbortSignal, report: Report): Promise<StartOutcome> {
    const { devices } = this.#components;
    const container = this.#require();
    const localOnlyImageBytes = this.#localOnlyBytes();
    if (container.state.status === 'created') {
      await this.#components.volumes.start(this.#task, container, signal, async () => {
        this.#startAttempted = true;
        await retryable(devices.start(container, signal)).catch((error: unknown) => {
          // A start that was cancelled has not failed.
          signal.throwIfAborted();
          throw error;
        });
      });
    }
    await this.#untilReady(container.id, signal, report);
    this.#localOnlyImageBytes = await localOnlyImageBytes;
    if (await this.#enableService(container.id)) return 'running';
    // An exited task must not pass through RUNNING: a start-first update would stop its predecessor.
    await this.wait(signal, () => {});
    return 'complete';
  }

  async wait(signal: AbortSignal, report: Report): Promise<void> {
    const { engine } = this.#components;
    const container = this.#require();
    const done = new AbortController();
    const ended = AbortSignal.any([done.signal, signal]);
    this.#ports.follow(ended, report);
    if (container.seedConflicts) report(seedConflictText(container.seedConflicts));
    const oomKill = oomKillText(this.#task.spec?.resources?.limits?.memoryBytes ?? 0);
    // The victim may be a child process, which the container survives.
    const unsubscribe = engine.onEvent(({ id, action }) => {
      if (id === container.id && action === 'oom') report(oomKill);
    });
    try {
      const { exitCode, error } = await Promise.race([
        engine.wait(container.id, 'not-running', ended),
        watchHealth(engine, container.id, 'unhealthy', ended).then(() => {
          throw new UnhealthyError(this.#find());
        }),
      ]);
      if (exitCode === 0) return;
      throw new TaskExitError(exitCode, error, this.#find()?.state.oomKilled ? oomKill : undefined);
    } catch (error) {
      if (error instanceof UnhealthyError) await this.#stop(container, signal);
      throw error;
    } finally {
      unsubscribe();
      done.abort(new Error('the container has exited'));
    }
  }

  async shutdown(signal: AbortSignal): Promise<void> {
    const container = this.#find();
    if (container) await this.#stop(container, signal);
  }

  async remove(): Promise<void> {
    const container = this.#find();
    if (!container) return;
    await this.#components.volumes.record(this.#task, container);
    await this.#stop(container, new AbortController().signal);
    try {
      await this.#components.engine.remove(container.id, { force: true, volumes: true });
    } catch (error) {
      if (!isSwarmError(error, 'SWM_NOT_FOUND')) throw error;
    }
  }

  status(): { container: ContainerStatus; ports: PortStatus | undefined } | undefined {
    const container = this.#find();
    if (!container) return undefined;
    const { pid, exitCode, status, health } = container.state;
    const isReady = status === 'running' && (health === 'healthy' || this.#isListening);
    return {
      container: {
        containerId: container.id,
        pid,
        exitCode: status === 'running' ? 0 : exitCode,
        homemadeImageBytes: this.#localOnlyImageBytes,
        ...(this.#ports.status && { listening: this.#ports.status }),
        ...(isReady ? { ready: true } : {}),
      },
      ports: portStatus(this.#task, container),
    };
  }

  neverStarted(): boolean {
    const container = this.#find();
    return container ? container.state.status === 'created' : !this.#startAttempted;
  }

  /** False if the container has exited. */
  async #enableService(id: string): Promise<boolean> {
    const container = this.#find();
    if (container?.state.status !== 'running') return container !== undefined && isAlive(container);
    try {
      await this.#components.netdriver.enableService(id);
      return true;
    } catch (error) {
      // An exited container loses its sandbox before its status changes.
      if (isSwarmError(error, 'SWM_NOT_FOUND')) return false;
      throw error;
    }
  }

  async #localOnlyBytes(): Promise<number> {
    const { image } = this.#spec;
    // Other nodes can have it by its digest alone.
    if (!image.includes('@')) return 0;
    return this.#components.engine.images.localOnlyBytes(image).catch(() => 0);
  }

  /** Also resolves when the container exits. The wait for ports begins once the health check passes. */
  async #untilReady(id: string, signal: AbortSignal, report: Report): Promise<void> {
    const { engine } = this.#components;
    const done = new AbortController();
    const ended = AbortSignal.any([done.signal, signal]);
    const hasCheck = healthOf(engine, id) !== 'none';
    try {
      this.#ports.follow(ended);
      if (hasCheck) await this.#untilHealthy(id, signal);
      if (this.#task.listenWait) {
        await Promise.race([
          this.#ports.untilOpen(ended, report),
          engine.wait(id, 'not-running', ended),
        ]);
      }
      if (!hasCheck) this.#isListening = await unlessAborted(engine.serves(id), signal);
      if (this.#ports.status?.closed.length) this.#ports.sample();
    } catch (error) {
      // A port that opens during the grace period must not count.
      done.abort(error);
      if (error instanceof ListenTimeoutError) await this.#stop(this.#require(), signal);
      throw error;
    } finally {
      done.abort(new Error('the start has ended'));
    }
  }

  async #untilHealthy(id: string, signal: AbortSignal): Promise<void> {
    const { engine } = this.#components;
    const done = new AbortController();
    const ended = AbortSignal.any([done.signal, signal]);
    try {
      const health = await Promise.race([
        watchHealth(engine, id, 'healthy', ended),
        watchHealth(engine, id, 'unhealthy', ended),
        engine.wait(id, 'not-running', ended).then(() => 'ended' as const),
      ]);
      if (health !== 'unhealthy') return;
    } finally {
      done.abort(new Error('the health of the container is known'));
    }
    const container = this.#require();
    await this.#stop(container, signal);
    throw new UnhealthyError(container);
  }

  /** Takes the container out of its services first, so that no request meets its end. */
  async #stop(container: Container, signal: AbortSignal): Promise<void> {
    const { engine, netdriver, logger } = this.#components;
    if (!isAlive(container)) return;
    try {
      await netdriver.disableService(container.id);
    } catch (error) {
      logger.warn(
        { taskId: this.#task.id, err: errorMessage(error) },
        'failed to remove task from load balancing',
      );
    }
    signal.throwIfAborted();
    try {
      await engine.stopContainer(container.id, { timeout: stopTimeoutOf(this.#spec) });
    } catch (error) {
      if (!isSwarmError(error, 'SWM_NOT_FOUND')) throw temporary(error);
    }
  }

  #find(): Container | undefined {
    const { engine } = this.#components;
    if (this.#containerId) {
      try {
        return engine.get(this.#containerId);
      } catch {
        this.#containerId = '';
      }
    }
    const found = engine.list().find(({ taskId }) => taskId === this.#task.id);
    this.#containerId = found?.id ?? '';
    return found;
  }

  #require(): Container {
    const container = this.#find();
    if (container) return container;
    throw new SwarmError(
      'SWM_NOT_FOUND',
      `the container of task ${this.#task.id} no longer exists`,
    );
  }
}

function isAlive({ state }: Container): boolean {
  return state.status === 'running' || state.status === 'paused' || state.status === 'restarting';
}

async function retryable<T>(operation: Promise<T>): Promise<T> {
  try {
    return await operation;
  } catch (error) {
    throw temporary(error);
  }
}

/** A runtime that is not there just now is no fault of the task. */
function temporary(error: unknown): unknown {
  if (!isSwarmError(error, 'SWM_UNAVAILABLE', 'SWM_TIMEOUT')) return error;
  return new TemporaryError(errorMessage(error), { cause: error });
}
