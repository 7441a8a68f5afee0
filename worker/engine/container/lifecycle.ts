import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { conflict, errorMessage, SwarmError } from '../../../common/base/errors.ts';
import { withoutHiddenValues } from '../../../common/workloads/hidden-values.ts';
import type { NetDriverApi } from '../../../netdriver/index.ts';
import { callMessage } from '../../runtime/containerd/errors.ts';
import { signalMember } from '../../runtime/system/cgroup.ts';
import { requestedSignalNumber, signalNumber } from '../../runtime/system/signals.ts';
import type { ContainerLogs } from '../logs/container-logs.ts';
import type { TaskLogs } from '../logs/task-logs.ts';
import { asStarted } from '../record/record.ts';
import type { ContainerEntry } from '../state/container.ts';
import { startFailureCode } from '../state/exit-code.ts';
import { asPopulated, type WriteGate } from '../state/write-gate.ts';
import type { RemoveOptions, StopOptions } from '../types.ts';
import { removeImageMounts } from '../volume/image-mounts.ts';
import type { InjectedFiles } from '../volume/injected-files.ts';
import type { ExitHandler, ExitHandlerComponents } from './exit-handler.ts';
import { servesTraffic } from './health/health.ts';
import type { Pauses } from './pauses.ts';
import { isWaiting } from './restart-policy.ts';
import type { Started, StarterInit } from './starter.ts';
import { gracePeriodMs, stopSignalOf } from './stop-settings.ts';
import { pausedStartError } from './user-commands.ts';

/** The exit code of a failed start that the program did not cause. */
const CANNOT_START = 128;
const SIGKILL = 9;
/** After SIGKILL, only the kernel can delay the exit. */
const KILL_TIMEOUT_MS = 10_000;
/** A server that exits so soon after its stop signal has not finished its long requests. */
const ABRUPT_EXIT_MS = 1_000;

export interface LifecycleComponents extends ExitHandlerComponents {
  readonly netdriver: NetDriverApi;
  readonly logs: ContainerLogs;
  readonly taskLogs: TaskLogs;
  readonly exits: ExitHandler;
  readonly pauses: Pauses;
  readonly files: InjectedFiles;
  readonly writeGate: WriteGate;
}

type LifecycleInit = Pick<StarterInit, 'containersDir' | 'ioDir'>;

/** Starts, stops and removes containers. Each operation holds the container's lock. */
export class Lifecycle {
  readonly #parts: LifecycleComponents;
  readonly #init: LifecycleInit;

  constructor(components: LifecycleComponents, init: LifecycleInit) {
    this.#parts = components;
    this.#init = init;
  }

  /** Returns false if the container was already running. `cancel` ends a wait for a remote mount. */
  start(entry: ContainerEntry, cancel?: AbortSignal): Promise<boolean> {
    return starting(entry, cancel, async (signal) => {
      const { status } = entry.record.state;
      this.#mustExist(entry);
      if (status === 'running') return false;
      if (status === 'paused') throw pausedStartError();
      if (status === 'removing' || status === 'dead') {
        throw conflict('container is marked for removal and cannot be started');
      }
      // A failure is reported to the caller and not retried.
      if (entry.cancelRestart()) await this.#parts.table.updateState(entry, { status: 'exited' });
      entry.restartDelayMs = 0;
      const { restartCount, stoppedByUser } = entry.record;
      if (restartCount > 0 || stoppedByUser) {
        await this.#parts.table.update(entry, { restartCount: 0, stoppedByUser: false });
      }
      await this.#start(entry, signal);
      return true;
    });
  }

  /** Restarts a container after an exit or at boot, once the restart delay has passed. */
  async startAgain(entry: ContainerEntry): Promise<void> {
    await starting(entry, undefined, async (signal) => {
      if (entry.removed || entry.record.state.status !== 'restarting') return;
      await this.#start(entry, signal);
    });
  }

  /** Called when the restart policy stops retrying. */
  async giveUp(entry: ContainerEntry): Promise<void> {
    await entry.lock.run(async () => {
      if (!entry.removed && entry.record.state.status === 'restarting')
        await this.#markExited(entry);
    });
  }

  /** Returns false if the container was not running. */
  stop(entry: ContainerEntry, options: StopOptions = {}): Promise<boolean> {
    entry.stopAttaching();
    entry.starts.cancel(entry.id, 'stopped');
    return entry.lock.run(async () => {
      this.#mustExist(entry);
      return this.#stop(entry, options);
    });
  }

  /** See `EngineApi.drain`. */
  drain(entry: ContainerEntry, timeout: number): Promise<void> {
    return entry.lock.run(async () => {
      if (!entry.active) return;
      await this.#quiesce(entry, gracePeriodMs(entry, timeout));
      await this.#parts.table.note(entry, { holdsTraffic: true });
    });
  }

  /** Unlike `stop`, leaves the restart policy in force for the next boot. */
  async stopForShutdown(entry: ContainerEntry): Promise<void> {
    entry.cancelRestart();
    entry.starts.cancel(entry.id, 'stopped');
    await entry.lock.run(async () => {
      if (entry.isExiting) await entry.run?.over;
      if (!(await this.#terminate(entry, signalNumber(stopSignalOf(entry))))) return;
      // For the agent after the next boot: a locked manager runs none now.
      await this.#parts.table.note(entry, { state: { ...entry.record.state, lostWith: 'host' } });
    });
  }

  restart(entry: ContainerEntry, options: StopOptions = {}): Promise<void> {
    entry.stopAttaching();
    return starting(entry, undefined, async (signal) => {
      this.#mustExist(entry);
      entry.restartsAtOnce = true;
      await this.#stop(entry, options).finally(() => {
        entry.restartsAtOnce = false;
      });
      entry.restartDelayMs = 0;
      await this.#parts.table.update(entry, { stoppedByUser: false });
      await this.#start(entry, signal);
      this.#parts.events.container('restart', entry.record);
    });
  }

  /**
   * Does not take the lock, so it can cut a slow stop short. With SIGKILL it resolves once the
   * container has exited and can be removed.
   */
  async kill(entry: ContainerEntry, signal = 'SIGKILL'): Promise<void> {
    const number = requestedSignalNumber(signal || 'SIGKILL');
    const stops = number === SIGKILL || number === signalNumber(stopSignalOf(entry));
    if (entry.record.state.status === 'restarting' && stops) {
      await this.stop(entry);
      return;
    }
    if (!entry.active) {
      throw conflict(`cannot kill container: ${entry.id}: container ${entry.id} is not running`);
    }
    // The restart policy does not apply to a container that a user killed.
    if (stops) await this.#noteStopped(entry);
    if (number === SIGKILL) await this.#killAndWait(entry);
    else await this.#signal(entry, number);
  }

  async remove(entry: ContainerEntry, options: RemoveOptions): Promise<void> {
    entry.stopAttaching();
    if (options.force) {
      for (const waits of [entry.starts, entry.fileAccesses]) waits.cancel(entry.id, 'removed');
    }
    await entry.lock.run(async () => {
      this.#mustExist(entry);
      const { state, name } = entry.record;
      if ((entry.active || state.status === 'restarting') && !options.force) {
        const how =
          state.status === 'paused'
            ? 'container is paused and must be unpaused first'
            : `container is ${state.status}: stop the container before removing or force remove`;
        throw conflict(`cannot remove container "/${name}": ${how}`);
      }
      const before = state.status;
      const stoppedByUser = entry.active || entry.record.stoppedByUser;
      entry.cancelRestart();
      await this.#noteStopped(entry);
      if (entry.active) await this.#killAndWait(entry);
      try {
        await entry.run?.over;
        await this.#parts.taskLogs.keep({ ...entry.record, stoppedByUser }, options.task);
        await this.#remove(entry, options.volumes);
      } catch (error) {
        const status = before === 'created' ? 'created' : 'dead';
        await this.#parts.table.updateState(entry, { status, error: errorMessage(error) });
        throw error;
      }
    });
  }

  /** Removes an exited container that was run with --rm. */
  async autoRemove(entry: ContainerEntry): Promise<void> {
    await entry.lock.run(async () => {
      if (!entry.removed && !entry.active) await this.#remove(entry, true);
    });
  }

  #start(entry: ContainerEntry, signal: AbortSignal): Promise<void> {
    const mounts = asPopulated(entry.record.mounts);
    return this.#parts.writeGate.run(mounts, () => this.#launch(entry, signal), signal);
  }

  async #launch(entry: ContainerEntry, signal: AbortSignal): Promise<void> {
    const { events, exits, table } = this.#parts;
    if (exits.defersRestarts) throw new SwarmError('SWM_UNAVAILABLE', 'the host is shutting down');
    let started: Started;
    try {
      started = await this.#parts.starter.start(entry, signal);
    } catch (error) {
      // The process may run although the daemon's stop has cut the call. The next daemon adopts it.
      if (exits.isStopped) entry.endLaunch();
      else await this.#startFailed(entry, error).finally(() => entry.endLaunch());
      throw error;
    }
    const run = exits.watch(entry, started);
    entry.run = run;
    const sandbox = this.#parts.sandboxes.stateOf(entry);
    await table.note(entry, asStarted(entry.record, { ...started, sandbox }));
    entry.endLaunch();
    for (const { networkId, networkName } of started.sandbox.endpoints) {
      events.emit('network', 'connect', networkId, {
        container: entry.id,
        name: networkName,
      });
    }
    events.container('start', entry.record);
    if (entry.record.restart) events.container('restart', entry.record);
    await this.#parts.sandboxes.refreshLinksTo(entry.id).catch((error: unknown) => {
      this.#parts.logger.warn({ err: error, id: entry.id }, 'failed to update linked containers');
    });
    await this.#parts.health.begin(entry).finally(run.announce);
  }

  async #startFailed(entry: ContainerEntry, error: unknown): Promise<void> {
    const message = errorMessage(error);
    const exitCode = startFailureCode(message, CANNOT_START);
    const { status } = entry.record.state;
    const isLast = status !== 'restarting';
    const after = isLast && status !== 'created' ? 'exited' : status;
    const failed = {
      status: after,
      exitCode,
      error: withoutHiddenValues(message),
      pid: 0,
    } as const;
    await this.#parts.table.note(entry, {
      pendingStart: undefined,
      state: { ...entry.record.state, ...failed },
    });
    // A container waiting for the swarm retries every 2 s; do not report each attempt.
    const isWorthReporting = isLast || !isWaiting(error);
    if (isWorthReporting)
      this.#parts.events.container('die', entry.record, { exitCode: String(exitCode) });
    if (isLast) await this.#parts.sandboxes.release(entry);
    if (entry.record.hostConfig.AutoRemove) {
      await this.#remove(entry, true).catch((problem: unknown) => {
        this.#parts.logger.warn({ err: problem, id: entry.id }, 'failed to remove container');
      });
    }
  }

  async #stop(entry: ContainerEntry, options: StopOptions): Promise<boolean> {
    const number = signalNumber(options.signal || stopSignalOf(entry));
    await this.#noteStopped(entry);
    entry.cancelRestart();
    if (entry.record.state.status === 'restarting') {
      await this.#markExited(entry);
      return true;
    }
    return this.#terminate(entry, number, options.timeout);
  }

  /** Drains, signals, and kills after the timeout. Returns false if the container was not running. */
  async #terminate(entry: ContainerEntry, number: number, timeout?: number): Promise<boolean> {
    const { clock, events } = this.#parts;
    const { run } = entry;
    if (!run || !entry.active) return false;
    const grace = gracePeriodMs(entry, timeout);
    await this.#quiesce(entry, grace);
    const undrained = this.#openRequests(entry, 'routed');
    const signalledAt = clock.now();
    await this.#signal(entry, number);
    let endangered = 0;
    if (!(await entry.frozenTime.endsWithin(clock, grace, run.over))) {
      endangered = this.#openRequests(entry, 'all');
      await this.#killAndWait(entry);
    } else if (entry.record.state.finishedAt - signalledAt < ABRUPT_EXIT_MS) endangered = undrained;
    // Those that remain are another container's, in the same network namespace.
    entry.requestsCut = endangered && Math.max(0, endangered - this.#openRequests(entry, 'all'));
    // The container had just exited by itself.
    if (entry.cancelRestart()) await this.#markExited(entry);
    events.container('stop', entry.record);
    return true;
  }

  #openRequests({ record }: ContainerEntry, kind: 'routed' | 'all'): number {
    const { netdriver, sandboxes } = this.#parts;
    return record.taskId ? netdriver.openRequests(sandboxes.networkOwnerId(record), kind) : 0;
  }

  async #quiesce(entry: ContainerEntry, graceMs: number): Promise<void> {
    if (servesTraffic(entry)) await this.#drain(entry);
    await this.#parts.pauses.thaw(entry);
    // Many servers exit at once on the signal. They still get the whole grace period after it.
    if (servesTraffic(entry)) await this.#drainRequests(entry, graceMs);
  }

  /** A full disk must not prevent a stop: this container may be the one filling it. */
  #noteStopped(entry: ContainerEntry): Promise<void> {
    return this.#parts.table.note(entry, { stoppedByUser: true });
  }

  /** Marks a container as exited after its pending restart was cancelled. */
  async #markExited(entry: ContainerEntry): Promise<void> {
    await this.#parts.table.updateState(entry, { status: 'exited' });
    await this.#parts.sandboxes.release(entry);
    entry.notifyExit();
  }

  /**
   * Removes the container from load balancing; resolves when other nodes have had time to update.
   */
  async #drain(entry: ContainerEntry): Promise<void> {
    const { logger, netdriver, table } = this.#parts;
    try {
      await netdriver.disableService(entry.id);
      const sandbox = netdriver.sandbox(entry.id);
      if (sandbox && entry.active) await table.update(entry, { sandbox });
    } catch (error) {
      // A requested stop proceeds even if draining fails.
      logger.warn({ err: error, id: entry.id }, 'failed to remove container from load balancing');
    }
  }

  #drainRequests({ id }: ContainerEntry, timeoutMs: number): Promise<void> {
    const { logger, netdriver } = this.#parts;
    return netdriver.drainRequests(id, timeoutMs).catch((err: unknown) => {
      logger.warn({ err, id }, 'failed to wait for the requests of a stopping task');
    });
  }

  async #killAndWait(entry: ContainerEntry): Promise<void> {
    const { run } = entry;
    if (!run) return;
    await this.#signal(entry, SIGKILL);
    if (await entry.frozenTime.endsWithin(this.#parts.clock, KILL_TIMEOUT_MS, run.over)) return;
    const { pid } = entry.record.state;
    throw new SwarmError(
      'SWM_INTERNAL',
      `container ${entry.id} PID ${pid} is zombie and can not be killed`,
    );
  }

  #signal(entry: ContainerEntry, number: number): Promise<void> {
    return this.#parts.writeGate.run(entry.record.mounts, () => this.#deliver(entry, number));
  }

  async #deliver(entry: ContainerEntry, number: number): Promise<void> {
    const { runtime, starter } = this.#parts;
    const { pid } = entry.record.state;
    // Signal directly if the process is visible: that works even if containerd, the shim or runc
    // hangs.
    if (!(await signalMember(starter.cgroupOf(entry.record), pid, number))) {
      await runtime.tasks.kill(entry.id, number).catch((error: unknown) => {
        // The exit event will follow.
        if (/process already finished/.test(callMessage(error))) return;
        throw new SwarmError('SWM_INTERNAL', callMessage(error), { cause: error });
      });
    }
    // A frozen process dies only after it is thawed.
    if (number === SIGKILL) await this.#parts.pauses.thaw(entry);
    this.#parts.events.container('kill', entry.record, { signal: String(number) });
  }

  async #remove(entry: ContainerEntry, volumes: boolean): Promise<void> {
    const { events, files, runtime, sandboxes, starter, table } = this.#parts;
    const { id } = entry;
    await this.#parts.reserve.freeSpace();
    await table.note(entry, { state: { ...entry.record.state, status: 'removing' } });
    await entry.run?.over;
    await starter.clear(entry.record);
    await Promise.all([
      sandboxes.close(entry).then(() => sandboxes.release(entry)),
      runtime.tasks.undefine(id).then(() => runtime.snapshots.remove(id)),
      removeImageMounts(runtime, entry.record.mounts),
      files.remove(id),
      rm(join(this.#init.containersDir, id), { recursive: true, force: true }),
      rm(join(this.#init.ioDir, id), { recursive: true, force: true }),
    ]);
    await table.delete(entry);
    await this.#parts.logs.release(entry.record);
    if (volumes) await this.#removeAnonymousVolumes(entry);
    events.container('destroy', entry.record);
    entry.notifyRemoval();
  }

  async #removeAnonymousVolumes(entry: ContainerEntry): Promise<void> {
    for (const { anonymous, name } of entry.record.mounts) {
      if (!anonymous) continue;
      await this.#parts.volumes.remove(name, true).catch((error: unknown) => {
        this.#parts.logger.warn({ err: error, volume: name }, 'failed to remove volume');
      });
    }
  }

  /** Another call that held the lock may have removed it. */
  #mustExist(entry: ContainerEntry): void {
    if (entry.removed) throw new SwarmError('SWM_NOT_FOUND', `No such container: ${entry.id}`);
  }
}

/** Takes the lock for a start, which can be cancelled from now on. */
function starting<T>(
  entry: ContainerEntry,
  cancel: AbortSignal | undefined,
  action: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  return entry.starts.run((signal) => entry.lock.run(() => action(signal)), cancel);
}
