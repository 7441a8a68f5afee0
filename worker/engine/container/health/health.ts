import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import { onAbort } from '../../../../common/async/abort.ts';
import { type Clock, sleep } from '../../../../common/async/clock.ts';
import { errorMessage } from '../../../../common/base/errors.ts';
import { formatDuration } from '../../../../common/formats/duration.ts';
import type { Logger } from '../../../../common/log/logger.ts';
import { isLoopback } from '../../../../common/net/loopback.ts';
import type { NetDriverApi } from '../../../../netdriver/index.ts';
import { TaskReason } from '../../../../proto/gen/swarm/types.ts';
import type { EventBus } from '../../events.ts';
import type { Execs } from '../../exec/execs.ts';
import { failureReason } from '../../failure-reason.ts';
import type { ContainerEntry } from '../../state/container.ts';
import type { ContainerTable } from '../../state/table.ts';
import type { HealthResult } from '../../types.ts';
import { type ExpectedServer, expectedServer } from './expected-server.ts';
import {
  earlyProbeDelay,
  evaluateProbe,
  type HealthPlan,
  healthPlan,
  probeDelay,
} from './rules.ts';

const OUTPUT_BYTES_MAX = 4096;
const RESULTS_KEPT = 5;
/**
 * A failed probe is ignored if a snapshot froze it for this share of its time, since it may have a timeout
 * of its own. Any overlap would be too little: frequent snapshots would then hide a probe that hangs.
 */
const FROZEN_SHARE = 1 / 10;
/** Initial and maximum interval between checks for a listening socket. */
const LISTENING_FIRST_MS = 10;
const LISTENING_LAST_MS = 250;

export interface HealthChecksComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly table: ContainerTable;
  readonly events: EventBus;
  readonly execs: Execs;
  readonly netdriver: NetDriverApi;
}

interface Schedule extends HealthPlan {
  /** Monotonic: the wall clock is often stepped soon after boot, while containers start. */
  readonly startedAt: number;
}

/**
 * Runs health checks and enables service traffic: after the first successful probe or, without a
 * health check, once the container listens.
 */
export class HealthChecks {
  readonly #parts: HealthChecksComponents;
  readonly #running = new Map<ContainerEntry, AbortController>();
  /** Whether each container's latest run was seen listening. */
  readonly #listening = new WeakMap<ContainerEntry, Promise<boolean>>();
  readonly #stopped = new AbortController();

  constructor(components: HealthChecksComponents) {
    this.#parts = components;
  }

  /** Begins checks for a newly started container. */
  async begin(entry: ContainerEntry): Promise<void> {
    if (!healthPlan(entry.record.config)) return this.#enableWhenReady(entry);
    const state = { ...entry.record.state, health: 'starting' as const };
    await this.#parts.table.note(entry, { state });
    this.start(entry);
  }

  /** See EngineApi.admitTraffic. Even a healthy container waits for a listener, which may be a sidecar. */
  async admit(entry: ContainerEntry): Promise<void> {
    if (!entry.record.holdsTraffic) return;
    await this.#parts.table.note(entry, { holdsTraffic: false });
    if (this.#parts.netdriver.sandbox(entry.id)) await this.#enableWhenReady(entry);
  }

  /** See EngineApi.serves. */
  serves(entry: ContainerEntry): Promise<boolean> {
    return this.#listening.get(entry) ?? Promise.resolve(false);
  }

  /** Resumes checks for a container adopted from a previous daemon run. */
  async resume(entry: ContainerEntry): Promise<void> {
    const { health } = entry.record.state;
    // The previous daemon died before `begin`.
    if (healthPlan(entry.record.config) && health === 'none') return this.begin(entry);
    if (!healthPlan(entry.record.config) || health === 'healthy') await this.#enable(entry);
    this.start(entry);
  }

  /** Also resumes probing after an unpause. */
  start(entry: ContainerEntry): void {
    const plan = healthPlan(entry.record.config);
    if (!plan || this.#running.has(entry)) return;
    const running = new AbortController();
    this.#running.set(entry, running);
    const { clock } = this.#parts;
    const startedAt =
      this.#runTime(entry) - Math.max(0, clock.now() - entry.record.state.startedAt);
    this.#schedule(entry, { ...plan, startedAt }, running.signal);
  }

  stop(entry: ContainerEntry): void {
    this.#running.get(entry)?.abort();
    this.#running.delete(entry);
    entry.probeError = undefined;
  }

  stopAll(): void {
    for (const entry of [...this.#running.keys()]) this.stop(entry);
    this.#stopped.abort(new Error('the engine is stopping'));
  }

  /**
   * Enables traffic immediately or once the container listens; the start does not wait for that.
   */
  async #enableWhenReady(entry: ContainerEntry): Promise<void> {
    if (!servesTraffic(entry)) return;
    const server = expectedServer(entry.record);
    if (!server) return this.#enable(entry);
    const listening = this.#whenListening(entry, server).catch((err: unknown) => {
      this.#parts.logger.debug({ err, id: entry.id }, 'container was not added to load balancing');
      return false;
    });
    this.#listening.set(entry, listening);
  }

  async #whenListening(entry: ContainerEntry, server: ExpectedServer): Promise<boolean> {
    const { clock, logger, netdriver } = this.#parts;
    const { run } = entry;
    await netdriver.enableService(entry.id, { starting: true });
    const isOver = () =>
      !entry.active || entry.run !== run || !netdriver.sandbox(entry.id)?.serviceEnabled;
    const began = clock.monotonic();
    let pause = LISTENING_FIRST_MS;
    while (!netdriver.listens(entry.id, server.ports)) {
      if (clock.monotonic() - began >= server.timeoutMs) {
        const { name } = entry.record;
        logger.info(
          { id: entry.id, name, ports: server.ports },
          'task is not listening on any expected port',
        );
        await this.#enable(entry);
        return false;
      }
      await sleep(clock, pause, this.#stopped.signal);
      if (isOver()) return false;
      pause = Math.min(pause * 1.5, LISTENING_LAST_MS);
    }
    await this.#enable(entry);
    return true;
  }

  /** A monotonic clock that stands still during snapshots. */
  #runTime({ frozenTime }: ContainerEntry): number {
    return this.#parts.clock.monotonic() - frozenTime.totalMs(this.#parts.clock);
  }

  /** `dueAt` is the monotonic time of the next regular probe, if early ones have come before it. */
  #schedule(entry: ContainerEntry, plan: Schedule, signal: AbortSignal, dueAt?: number): void {
    const { clock } = this.#parts;
    const { health } = entry.record.state;
    const now = clock.monotonic();
    const runningForMs = this.#runTime(entry) - plan.startedAt;
    const regularMs =
      dueAt === undefined ? probeDelay(plan, { health, runningForMs }) : Math.max(0, dueAt - now);
    const earlyMs = getsEarlyProbes(entry) ? earlyProbeDelay(runningForMs) : Infinity;
    const isEarly = earlyMs < regularMs;
    const timer = clock.setTimer(Math.min(earlyMs, regularMs), () => {
      forget();
      this.#probe(entry, plan, signal, isEarly)
        .catch((error: unknown) => {
          this.#parts.logger.debug({ err: error, id: entry.id }, 'failed to run health check');
        })
        .finally(() => {
          if (!signal.aborted)
            this.#schedule(entry, plan, signal, isEarly ? now + regularMs : undefined);
        });
    });
    const forget = onAbort(signal, () => timer.cancel());
  }

  /** A database's temporary server passes its check during the initialisation, but accepts no peers. */
  #acceptsPeers({ id }: ContainerEntry): boolean {
    const sockets = this.#parts.netdriver.listeners(id) ?? [];
    return sockets.some(({ protocol, address }) => protocol === 'tcp' && !isLoopback(address));
  }

  async #probe(
    entry: ContainerEntry,
    plan: Schedule,
    signal: AbortSignal,
    isEarly: boolean,
  ): Promise<void> {
    if (isEarly && !this.#acceptsPeers(entry)) return;
    const { clock, execs } = this.#parts;
    const start = clock.now();
    const sinceStartMs = this.#runTime(entry) - plan.startedAt;
    const began = { at: clock.monotonic(), frozenMs: entry.frozenTime.totalMs(clock) };
    let result: HealthResult;
    try {
      const { exitCode, output, timedOut } = await execs.probe(entry, plan.args, {
        timeoutMs: plan.timeoutMs,
        maxBytes: OUTPUT_BYTES_MAX,
        signal,
      });
      const late = `Health check exceeded timeout (${formatDuration(plan.timeoutMs)})`;
      const text = timedOut ? `${late}${output ? `: ${output}` : ''}` : output;
      result = { start, end: clock.now(), exitCode: timedOut ? -1 : exitCode, output: text };
    } catch (error) {
      if (signal.aborted) return;
      if (failureReason(error) !== TaskReason.OTHER)
        return this.#noteUnknown(entry, errorMessage(error));
      result = { start, end: clock.now(), exitCode: -1, output: String(error) };
    }
    this.#noteUnknown(entry, undefined);
    if (isEarly && result.exitCode !== 0) return;
    const frozenMs = entry.frozenTime.totalMs(clock) - began.frozenMs;
    if (result.exitCode !== 0 && frozenMs > (clock.monotonic() - began.at) * FROZEN_SHARE) return;
    // Discard the result if the container stopped during the probe.
    if (!signal.aborted && entry.active) await this.#record(entry, plan, result, sinceStartMs);
  }

  /** A probe that the runtime cannot run says nothing about the container, which keeps its health. */
  #noteUnknown(entry: ContainerEntry, cause: string | undefined): void {
    const { events, logger } = this.#parts;
    // The first cause stays: the texts name each exec, and each change is a Raft write.
    if ((entry.probeError === undefined) === (cause === undefined)) return;
    entry.probeError = cause;
    if (cause) logger.warn({ id: entry.id, err: cause }, 'cannot run the health check');
    events.container(cause ? 'health_unknown' : 'health_known', entry.record);
  }

  async #record(
    entry: ContainerEntry,
    plan: HealthPlan,
    result: HealthResult,
    sinceStartMs: number,
  ): Promise<void> {
    const { events, table } = this.#parts;
    const { state, failingStreak, healthLog } = entry.record;
    const before = state.health;
    const next = evaluateProbe(plan, {
      health: before,
      failingStreak,
      passed: result.exitCode === 0,
      sinceStartMs,
    });
    await table.note(entry, {
      healthLog: [...healthLog, result].slice(-RESULTS_KEPT),
      failingStreak: next.failingStreak,
      state: { ...state, health: next.health },
    });
    if (next.health === before) return;
    events.container(`health_status: ${next.health}`, entry.record);
    if (next.health === 'healthy') await this.#enable(entry);
  }

  /** Stored with the sandbox, so that it survives a daemon restart. */
  async #enable(entry: ContainerEntry): Promise<void> {
    const { netdriver, table } = this.#parts;
    if (!servesTraffic(entry)) return;
    await netdriver.enableService(entry.id);
    const sandbox = netdriver.sandbox(entry.id);
    if (sandbox && entry.active) await table.note(entry, { sandbox });
  }
}

/** Compose files have long intervals, since under Compose no connection waits for the first probe. */
function getsEarlyProbes({ record: { config, state, taskEndpoints } }: ContainerEntry): boolean {
  return (
    state.health === 'starting' &&
    config.Labels?.[STACK_LABEL] !== undefined &&
    taskEndpoints.some(({ service }) => service !== undefined)
  );
}

/** Whether the container is a service task behind a load balancer. */
export function servesTraffic(entry: ContainerEntry): boolean {
  const { holdsTraffic, taskEndpoints } = entry.record;
  return !holdsTraffic && taskEndpoints.some(({ service }) => service !== undefined);
}
