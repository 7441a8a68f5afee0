import type { Clock } from '../../../common/async/clock.ts';
import { endsWithin } from '../../../common/async/deadline.ts';
import { errorMessage, isSwarmError, SwarmError } from '../../../common/base/errors.ts';
import { newHexId } from '../../../common/base/ids.ts';
import type { Random } from '../../../common/base/random.ts';
import { pullProgressText } from '../../../common/docker/images/pull-progress.ts';
import type { HookPhase } from '../../../common/workloads/options/hooks.ts';
import { activeOptions } from '../../../common/workloads/options/labels.ts';
import { sidecarContainerName } from '../../../common/workloads/options/sidecars.ts';
import {
  oomKillText,
  seedConflictText,
  sidecarText,
} from '../../../common/workloads/tasks/errors.ts';
import { isForAnyPort } from '../../../common/workloads/tasks/listening.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import type { ContainerSpec, Sidecar } from '../../../proto/gen/swarm/specs.ts';
import { TaskReason } from '../../../proto/gen/swarm/types.ts';
import { sidecarOf } from '../../engine/logs/kept/facts.ts';
import type { Container, EngineApi, PullState, StopOptions } from '../../engine/types.ts';
import { type Report, TemporaryError } from '../controller.ts';
import { awaitsStart } from './container-wait.ts';
import { stopTimeoutOf } from './create-body.ts';
import type { ReservedDevices } from './devices.ts';
import { taskEndpoints } from './endpoints.ts';
import { exitError, lostWithHost } from './exit-error.ts';
import { type Dependencies, injectedFiles } from './files.ts';
import { hooksOf, hookTimeoutMs } from './hooks.ts';
import type { ImagePuller } from './image-puller.ts';
import { unhealthyError, watchHealth } from './readiness/health.ts';
import { mainBody, networkPeers, sidecarBody } from './shared-network.ts';
import { type TaskNode, taskName, templateScope } from './task-context.ts';
import type { TaskVolumes } from './task-volumes.ts';

/** How long the engine may take to notice an exit that has already broken another operation. */
const EXIT_NOTICE_MS = 1_000;

export interface TaskContainerComponents {
  readonly clock: Clock;
  readonly engine: EngineApi;
  readonly puller: ImagePuller;
  readonly devices: ReservedDevices;
  readonly dependencies: Dependencies;
  readonly random: Random;
  readonly node: () => TaskNode;
  readonly volumes: TaskVolumes;
}

/** One container of a task. It is found again by its task id, so a new daemon takes it over. */
export class TaskContainer {
  readonly spec: ContainerSpec;
  /** Empty for the main container. */
  readonly name: string;
  localOnlyImageBytes = 0;
  readonly #components: TaskContainerComponents;
  readonly #task: Task;
  readonly #sidecar: Sidecar | undefined;
  #containerId = '';
  #startAttempted = false;

  constructor(
    components: TaskContainerComponents,
    init: { task: Task; spec: ContainerSpec; sidecar?: Sidecar },
  ) {
    this.#components = components;
    this.#task = init.task;
    this.#sidecar = init.sidecar;
    this.spec = init.spec;
    this.name = init.sidecar?.name ?? '';
  }

  /** The engine alone cannot tell when such a task is ready. */
  get holdsTraffic(): boolean {
    if (this.#sidecar) return false;
    if (this.#task.responseCheck?.holdsTraffic || isForAnyPort(this.#task.listenWait)) return true;
    return this.#task.spec?.sidecars !== undefined || this.hasHooks('post-start');
  }

  get isAlive(): boolean {
    return ['running', 'paused', 'restarting'].includes(this.find()?.state.status ?? '');
  }

  get hasHealthCheck(): boolean {
    return (this.find()?.state.health ?? 'none') !== 'none';
  }

  hasHooks(phase: HookPhase): boolean {
    return this.spec.enabledOptions.includes(phase);
  }

  async prepare(signal: AbortSignal, reportProgress: (progress: string) => void): Promise<void> {
    if (!this.find()) await this.#create(signal, reportProgress);
    // READY lets the managers stop a prepared task's predecessor.
    if (this.#task.prepared)
      await retryable(this.#components.engine.checkStart(this.require().id, signal));
  }

  async #create(signal: AbortSignal, reportProgress: (progress: string) => void): Promise<void> {
    const { engine, puller, dependencies, random, node, volumes } = this.#components;
    const scope = templateScope(this.#task, node());
    // Made before the pull, so that a mistake in the spec shows without waiting for it.
    const body = this.#sidecar
      ? sidecarBody(this.#task, this.#sidecar, scope)
      : mainBody(this.#task, this.spec, scope);
    const files = injectedFiles(this.spec, dependencies, scope);
    const auth = this.spec.pullOptions?.registryAuth ?? '';
    const onPullState = (pullState: PullState) => reportProgress(pullProgressText(pullState));
    const Image = await puller.ensure(this.spec.image, auth, { signal, onPullState });
    await volumes.admit(this.#task, signal);
    const slotVolumes = volumes.slotVolumes(this.#task, this.name);
    const permits = this.#task.volumePlacement?.permits;
    const endpoints = this.#sidecar ? [] : taskEndpoints(this.#task, () => newHexId(random));
    const held = this.holdsTraffic && {
      holdsTraffic: true,
      networkPeers: networkPeers(this.#task),
    };
    const name = taskName(this.#task);
    const hasApiSocket = activeOptions(this.spec).includes('api-socket');
    await retryable(
      engine.create(
        { ...body, Image },
        {
          name: this.#sidecar ? sidecarContainerName(name, this.name) : name,
          task: {
            taskId: this.#task.id,
            endpoints,
            files,
            hasApiSocket,
            slotVolumes,
            permits,
            ...held,
          },
          signal,
        },
      ),
    );
  }

  /** Starts the process unless it has run, and finishes the post-start hooks. */
  async start(signal: AbortSignal, report: Report): Promise<void> {
    const { devices } = this.#components;
    const container = this.require();
    const localOnlyImageBytes = this.#localOnlyBytes();
    if (awaitsStart(container)) {
      await this.#components.volumes.start(this.#task, container, { signal, report }, async () => {
        this.#startAttempted = true;
        await retryable(devices.start(container, signal, report)).catch((error: unknown) => {
          // A start that was cancelled has not failed.
          signal.throwIfAborted();
          throw error;
        });
      });
    }
    this.localOnlyImageBytes = await localOnlyImageBytes;
    try {
      await this.runHooks('post-start', signal);
    } catch (error) {
      // A crash kills the hook, and is the better explanation.
      if (await this.exitsSoon(signal)) await this.wait(signal);
      throw error;
    }
  }

  async runHooks(phase: HookPhase, signal: AbortSignal): Promise<void> {
    if (!this.hasHooks(phase)) return;
    const run = {
      phase,
      hooks: hooksOf(this.spec, phase),
      timeoutMs: hookTimeoutMs(this.spec, phase),
      signal,
    };
    await retryable(this.#components.engine.runHooks(this.require().id, run));
  }

  async exitsSoon(signal: AbortSignal): Promise<boolean> {
    const { clock, engine } = this.#components;
    const exit = engine.wait(this.require().id, 'not-running', signal);
    const hasExited = await endsWithin(clock, EXIT_NOTICE_MS, exit);
    signal.throwIfAborted();
    return hasExited;
  }

  /** Also resolves after an exit with 0, and rejects like `wait`. */
  async untilHealthy(signal: AbortSignal): Promise<void> {
    if (!this.hasHealthCheck) return;
    const healthy = watchHealth(this.#components.engine, this.require().id, 'healthy', signal);
    await Promise.race([healthy, this.wait(signal)]);
  }

  /** Resolves after an exit with 0. Rejects after any other, or when the container is unhealthy. */
  async wait(signal: AbortSignal, report: Report = () => {}): Promise<void> {
    const { engine } = this.#components;
    const container = this.require();
    if (container.seedConflicts)
      report(seedConflictText(container.seedConflicts), { reason: TaskReason.SEED_CONFLICT });
    const oomKill = oomKillText(
      (this.#sidecar ?? this.#task.spec)?.resources?.limits?.memoryBytes ?? 0,
    );
    // The victim may be a child process, which the container survives.
    const unsubscribe = engine.onEvent(({ id, action }) => {
      if (id === container.id && action === 'oom')
        report(sidecarText(this.name, oomKill), {
          reason: TaskReason.OOM_KILLED,
          sidecar: this.name,
        });
    });
    try {
      const { exitCode, error } = await Promise.race([
        engine.wait(container.id, 'not-running', signal),
        watchHealth(engine, container.id, 'unhealthy', signal).then(() => {
          throw unhealthyError(this.find());
        }),
      ]);
      const { state, stoppedByUser } = this.find() ?? {};
      if (exitCode !== 0)
        throw exitError(this.#task, { ...state, exitCode, error, stoppedByUser }, oomKill);
      if (state?.lostWith === 'host') throw lostWithHost();
    } finally {
      unsubscribe();
    }
  }

  /** Undefined clears the mark. */
  async markRestart(stop: StopOptions | undefined): Promise<void> {
    const container = this.find();
    if (!container || container.state.status === 'created') return;
    const mark = stop && { isDue: true, stop, holdsTraffic: this.holdsTraffic };
    await this.#components.engine.markRestart(container.id, mark);
  }

  drain(timeout: number = stopTimeoutOf(this.spec)): Promise<void> {
    return this.#ifAlive((id) => this.#components.engine.drain(id, timeout));
  }

  stop(options: StopOptions): Promise<void> {
    const timeout = stopTimeoutOf(this.spec);
    return this.#ifAlive((id) =>
      this.#components.engine.stopContainer(id, { timeout, ...options }),
    );
  }

  neverStarted(): boolean {
    const container = this.find();
    return container ? container.state.status === 'created' : !this.#startAttempted;
  }

  find(): Container | undefined {
    const { engine } = this.#components;
    if (this.#containerId) {
      try {
        return engine.get(this.#containerId);
      } catch {
        this.#containerId = '';
      }
    }
    const found = engine.list(this.#task.id).find((one) => sidecarOf(one) === this.name);
    this.#containerId = found?.id ?? '';
    return found;
  }

  require(): Container {
    const container = this.find();
    if (container) return container;
    throw new SwarmError(
      'SWM_NOT_FOUND',
      `the container of task ${this.#task.id} no longer exists`,
    );
  }

  async #ifAlive(operation: (id: string) => Promise<unknown>): Promise<void> {
    try {
      if (this.isAlive) await operation(this.#containerId);
    } catch (error) {
      if (!isSwarmError(error, 'SWM_NOT_FOUND')) throw temporary(error);
    }
  }

  async #localOnlyBytes(): Promise<number> {
    const { image } = this.spec;
    // Other nodes can have it by its digest alone.
    if (!image.includes('@')) return 0;
    return this.#components.engine.images.localOnlyBytes(image).catch(() => 0);
  }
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
