import { setMaxListeners } from 'node:events';
import type { Clock } from '../../../common/async/clock.ts';
import { endsWithin } from '../../../common/async/deadline.ts';
import { deferred } from '../../../common/async/deferred.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/log/logger.ts';
import type { EndpointInfo } from '../../../netdriver/index.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import type { ProcessExit } from '../../runtime/task.ts';
import type { DiskReserve } from '../disk/reserve.ts';
import type { EventBus } from '../events.ts';
import type { Sandboxes } from '../network/sandboxes.ts';
import { type PendingExit, volumesOf } from '../record/record.ts';
import type { ContainerEntry, Run } from '../state/container.ts';
import { StdinGate } from '../state/stdin-gate.ts';
import type { ContainerTable } from '../state/table.ts';
import type { ContainerState } from '../types.ts';
import type { Volumes } from '../volume/volumes.ts';
import type { HealthChecks } from './health/health.ts';
import {
  isWaiting,
  restartDelay,
  shouldRestart,
  shouldStartAtBoot,
  WAIT_MAX_MS,
} from './restart-policy.ts';
import type { Starter } from './starter.ts';

/** 128 + SIGKILL: containerd kills a process whose shim has died. */
export const KILLED_EXIT_CODE = 137;
/** How long to wait for final output if a stray process holds the pipe open. */
const DRAIN_TIMEOUT_MS = 2_000;

export interface ExitHandlerComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly runtime: Runtime;
  readonly table: ContainerTable;
  readonly starter: Starter;
  readonly sandboxes: Sandboxes;
  readonly volumes: Volumes;
  readonly health: HealthChecks;
  readonly events: EventBus;
  readonly reserve: DiskReserve;
}

/** Actions after an exit, implemented by the lifecycle. They run under the container's lock. */
export interface AfterExit {
  /** Applies only to a container whose status is `restarting`. */
  startAgain(entry: ContainerEntry): Promise<void>;
  giveUp(entry: ContainerEntry): Promise<void>;
  autoRemove(entry: ContainerEntry): Promise<void>;
}

type ObservedExit = ProcessExit & Pick<ContainerState, 'lostWith'>;
type RunParts = Pick<Run, 'io' | 'log' | 'spec'> & { readonly pid: number };

/** Watches running processes and cleans up after they exit. */
export class ExitHandler {
  readonly #parts: ExitHandlerComponents;
  readonly #stopping = new AbortController();
  after: AfterExit | undefined;
  /** Set for a host shutdown: a container that is due to restart waits for the next boot. */
  defersRestarts = false;

  constructor(components: ExitHandlerComponents) {
    this.#parts = components;
    // Every running container adds a listener.
    setMaxListeners(0, this.#stopping.signal);
  }

  /** Stops watching; later exits are handled by the next daemon run. */
  stop(): void {
    this.#stopping.abort();
  }

  get isStopped(): boolean {
    return this.#stopping.signal.aborted;
  }

  /**
   * Waits for the process to exit. The exit is handled only after `announce` is called, so that no
   * client sees it before the start.
   */
  watch(entry: ContainerEntry, parts: RunParts): Run & { announce(): void } {
    const { promise: announced, resolve: announce } = deferred();
    const over = this.#watch(entry, parts, announced);
    return { io: parts.io, log: parts.log, spec: parts.spec, over, announce };
  }

  async #watch(entry: ContainerEntry, parts: RunParts, announced: Promise<void>): Promise<void> {
    const { clock, runtime } = this.#parts;
    const { signal } = this.#stopping;
    try {
      const ended = runtime.tasks.wait(entry.id, '', signal);
      const seen = await runtime.watchdog.watch(entry.id, parts.pid, ended);
      const reported = await ended;
      const { exitCode = KILLED_EXIT_CODE, exitedAt = clock.now() } = reported ?? {};
      const lostWith = reported || seen !== undefined ? undefined : 'runtime';
      await announced;
      await this.finish(entry, { exitCode: seen ?? exitCode, exitedAt, lostWith }, parts);
    } catch (error) {
      // The daemon is stopping; the container keeps running unwatched.
      if (signal.aborted) return;
      this.#parts.logger.error(
        { err: error, id: entry.id },
        'failed to clean up after container exit',
      );
    }
  }

  /**
   * Records an exit and releases the process's resources. With `atBoot`, the exit was not observed,
   * and the caller is responsible for restarting or removing the container. A stored exit overrides
   * `observed`.
   */
  async finish(
    entry: ContainerEntry,
    observed: ObservedExit,
    parts: Pick<Run, 'io' | 'log'> | undefined,
    { atBoot }: { atBoot: boolean } = { atBoot: false },
  ): Promise<void> {
    const { clock, health, logger, starter, table } = this.#parts;
    health.stop(entry);
    entry.isExiting = true;
    const endpoints = entry.record.sandbox?.info.endpoints ?? [];
    const exit = entry.record.pendingExit ?? (await this.#storeExit(entry, observed));
    await starter.clear(entry.record).catch((error: unknown) => {
      // The process has exited regardless. The next start or the removal retries the cleanup.
      logger.error({ err: error, id: entry.id }, 'failed to clean up exited container process');
    });
    if (parts) {
      await endsWithin(clock, DRAIN_TIMEOUT_MS, parts.io.ended);
      await parts.io.remove();
      await parts.log?.close();
    }
    entry.stdin.close();
    entry.stdin = new StdinGate();
    const restarts = atBoot
      ? shouldStartAtBoot(entry.record, exit.exitCode)
      : shouldRestart(entry.record, exit.exitCode);
    await this.#release(entry, restarts || entry.restartsAtOnce);
    // The stop must be stored, or it would restart after a reboot. It may have filled the disk
    // itself.
    if (entry.record.stoppedByUser) await this.#parts.reserve.freeSpace();
    const { sandbox: _sandbox, pendingExit: _exit, ...record } = entry.record;
    const ranForMs = Math.max(0, exit.finishedAt - record.state.startedAt);
    entry.record = record;
    entry.run = undefined;
    const oomKilled = exit.oomKilled || entry.oomReported;
    entry.oomReported = false;
    entry.isExiting = false;
    await table.note(entry, {
      restartCount: record.restartCount + (restarts && !atBoot && !this.defersRestarts ? 1 : 0),
      state: {
        ...record.state,
        status: restarts ? 'restarting' : 'exited',
        pid: 0,
        ...exit,
        oomKilled,
      },
    });
    this.#announce(entry, endpoints, ranForMs);
    entry.output.end();
    if (restarts && !atBoot) this.startLater(entry, ranForMs);
    else if (!atBoot) this.autoRemove(entry);
    entry.notifyExit();
  }

  async #storeExit(
    entry: ContainerEntry,
    { exitCode, exitedAt, lostWith }: ObservedExit,
  ): Promise<PendingExit> {
    if (lostWith !== 'host') await this.#reportMissedOom(entry);
    const isDiskFull = exitCode !== 0 && (await this.#parts.reserve.isFull());
    const pendingExit: PendingExit = {
      exitCode,
      finishedAt: exitedAt,
      oomKilled: entry.oomReported,
      lostWith: lostWith ?? (isDiskFull ? 'disk' : undefined),
    };
    await this.#parts.table.note(entry, { pendingExit });
    return pendingExit;
  }

  #announce(entry: ContainerEntry, endpoints: readonly EndpointInfo[], ranForMs: number): void {
    const { events } = this.#parts;
    events.container('die', entry.record, {
      exitCode: String(entry.record.state.exitCode),
      execDuration: String(Math.round(ranForMs / 1000)),
    });
    for (const { networkId, networkName } of endpoints) {
      events.emit('network', 'disconnect', networkId, { container: entry.id, name: networkName });
    }
  }

  /** containerd's OOM event may arrive after the exit, or never. */
  async #reportMissedOom(entry: ContainerEntry): Promise<void> {
    const { events, starter } = this.#parts;
    if (!(await starter.hadOomKill(entry.record)) || entry.oomReported) return;
    entry.oomReported = true;
    events.container('oom', entry.record);
  }

  /** A container that will restart keeps its swarm addresses, so the restart needs no manager. */
  async #release(entry: ContainerEntry, runsAgain: boolean): Promise<void> {
    const { logger, sandboxes, volumes } = this.#parts;
    const results = await Promise.allSettled([
      sandboxes.close(entry).then(() => (runsAgain ? undefined : sandboxes.release(entry))),
      volumes.release(volumesOf(entry.record), entry.id),
    ]);
    for (const result of results) {
      if (result.status === 'fulfilled') continue;
      logger.error({ err: result.reason, id: entry.id }, 'failed to release container resources');
    }
  }

  /**
   * Starts a `restarting` container, retrying as long as its policy allows. Waiting for a
   * dependency, such as the managers of its network, does not count as an attempt.
   */
  startLater(entry: ContainerEntry, ranForMs = 0, maxMs = Infinity): void {
    if (this.defersRestarts) return;
    entry.restartDelayMs = Math.min(restartDelay(entry.restartDelayMs, ranForMs), maxMs);
    entry.restartTimer = this.#parts.clock.setTimer(entry.restartDelayMs, () => {
      entry.restartTimer = undefined;
      if (this.#stopping.signal.aborted) return;
      this.after
        ?.startAgain(entry)
        .catch((error: unknown) => this.#startFailed(entry, error))
        .catch((error: unknown) => {
          this.#parts.logger.error({ err: error, id: entry.id }, 'container will not be restarted');
        });
    });
  }

  async #startFailed(entry: ContainerEntry, error: unknown): Promise<void> {
    const { logger, table } = this.#parts;
    const facts = { id: entry.id, reason: errorMessage(error) };
    // Short waits are normal after boot, and without managers the retry comes every 2 s.
    if (isWaiting(error)) logger.debug(facts, 'container is waiting to restart');
    else logger.warn(facts, 'failed to restart container');
    const { restartCount, state } = entry.record;
    if (entry.removed || state.status !== 'restarting' || this.#stopping.signal.aborted) return;
    if (isWaiting(error)) return this.startLater(entry, 0, WAIT_MAX_MS);
    if (!shouldRestart(entry.record, state.exitCode)) return this.after?.giveUp(entry);
    await table.note(entry, { restartCount: restartCount + 1 });
    this.startLater(entry);
  }

  /** Removes an exited container if it was run with --rm. */
  autoRemove(entry: ContainerEntry): void {
    if (!entry.record.hostConfig.AutoRemove) return;
    this.after?.autoRemove(entry).catch((error: unknown) => {
      this.#parts.logger.warn({ err: error, id: entry.id }, 'failed to remove container');
    });
  }
}
