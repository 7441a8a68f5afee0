import { unlessAborted } from '../../../common/async/abort.ts';
import { sleep } from '../../../common/async/clock.ts';
import { within } from '../../../common/async/deadline.ts';
import { Trigger } from '../../../common/async/trigger.ts';
import { errorMessage, isSwarmError } from '../../../common/base/errors.ts';
import { SAMPLE_REPORT_LIMITS } from '../../../common/limits/sample-reports.ts';
import type { Logger } from '../../../common/log/logger.ts';
import { SAMPLE_PERIOD_MS } from '../../../common/workloads/samples/period.ts';
import type { RouteTable } from '../../../netdriver/index.ts';
import type { AssignmentsMessage } from '../../../proto/gen/swarm/dispatcher.ts';
import { type SampleReport, TrafficSample } from '../../../proto/gen/swarm/samples.ts';
import type { ManagerConnection } from '../session/connection.ts';
import { TaskSampler, type TaskSamplerComponents } from './task-sampler.ts';

/** Bounds the rate of the reports that held requests trigger. */
const GAP_MIN_MS = 50;
const REPORT_TIMEOUT_MS = 5_000;

export interface SamplerComponents extends TaskSamplerComponents {
  readonly logger: Logger;
}

type Connection = Pick<ManagerConnection, 'reportSamples'>;

/** Reports the node's load to the leader. It has no timer while nothing is sampled. */
export class Sampler {
  readonly #components: SamplerComponents;
  readonly #tasks: TaskSampler;
  readonly #due = new Trigger();
  #samplesTraffic = false;
  /** The services in an update. */
  #checked: ReadonlySet<string> = new Set();
  #isIdle = false;
  /** When the sources were last read; undefined if they have no baseline. */
  #readAt: number | undefined;
  #isFailing = false;

  constructor(components: SamplerComponents) {
    this.#components = components;
    this.#tasks = new TaskSampler(components);
  }

  take(message: AssignmentsMessage): void {
    this.#tasks.take(message);
    this.#wake();
  }

  setRoutes(table: RouteTable | undefined): void {
    const routes = [...(table?.hosts.values() ?? [])].flatMap((host) => host.routes);
    this.#samplesTraffic = routes.some(({ isSampled }) => isSampled);
    const checked = routes.flatMap(({ isChecked, serviceId }) => (isChecked ? serviceId : []));
    // The leader must know of the service's traffic before its first new task is ready.
    if (!this.#isIdle && checked.some((id) => !this.#checked.has(id))) this.#due.fire();
    this.#checked = new Set(checked);
    this.#wake();
  }

  /** For one session. It begins with a report, so that a new leader hears of held requests at once. */
  async run(connection: Connection, sessionId: string, signal: AbortSignal): Promise<never> {
    const { clock, sources } = this.#components;
    const fire = () => this.#due.fire();
    const unsubscribe = sources.onHeld(fire);
    try {
      for (;;) {
        await this.#untilActive(signal);
        const timer = clock.setTimer(SAMPLE_PERIOD_MS, fire);
        try {
          await this.#report(connection, sessionId, signal);
          await sleep(clock, GAP_MIN_MS, signal);
          await this.#due.wait(signal);
        } finally {
          timer.cancel();
        }
      }
    } finally {
      unsubscribe();
    }
  }

  get #isActive(): boolean {
    return this.#samplesTraffic || this.#checked.size > 0 || this.#tasks.isActive;
  }

  #wake(): void {
    if (!this.#isIdle || !this.#isActive) return;
    this.#isIdle = false;
    this.#due.fire();
  }

  async #untilActive(signal: AbortSignal): Promise<void> {
    while (!this.#isActive) {
      this.#isIdle = true;
      this.#readAt = undefined;
      this.#tasks.reset();
      await this.#due.wait(signal);
    }
  }

  /** A failure drops the report and keeps the session: heartbeats decide whether the manager is gone. */
  async #report(connection: Connection, sessionId: string, signal: AbortSignal): Promise<void> {
    const { clock, logger, sources } = this.#components;
    const late = () => new Error('the manager did not respond');
    try {
      const load = await this.#read(signal);
      const services = this.#checked.size > 0 ? await sources.checked().catch(() => []) : [];
      const report = services.length > 0 ? { ...load, checked: { services } } : load;
      await within(clock, { ms: REPORT_TIMEOUT_MS, late, signal }, (limit) =>
        connection.reportSamples({ sessionId, report }, limit),
      );
      this.#isFailing = false;
    } catch (error) {
      signal.throwIfAborted();
      const level = isSwarmError(error, 'SWM_INVALID_ARGUMENT') ? 'warn' : 'info';
      if (!this.#isFailing)
        logger[level]({ err: errorMessage(error) }, 'failed to report load samples');
      this.#isFailing = true;
    }
  }

  async #read(signal: AbortSignal): Promise<SampleReport> {
    const { clock, sources } = this.#components;
    const since = this.#readAt ?? Number.NEGATIVE_INFINITY;
    this.#readAt = clock.monotonic();
    const durationMs = Math.max(1, Math.round(this.#readAt - since));
    const traffic = this.#samplesTraffic
      ? await unlessAborted(
          sources.traffic().catch(() => undefined),
          signal,
        )
      : undefined;
    // The proxy keeps these counts for the next report, whose rates would be too high.
    if (this.#samplesTraffic && !traffic) this.#readAt = since;
    const tasks = await this.#tasks.read();
    if (durationMs <= SAMPLE_REPORT_LIMITS.duration.max * 1000) {
      return { durationMs, coversTraffic: traffic !== undefined, traffic: traffic ?? [], tasks };
    }
    // Counts over an unknown or long interval say nothing about the present load.
    return { durationMs: 1, coversTraffic: false, traffic: (traffic ?? []).map(gaugesOf), tasks };
  }
}

function gaugesOf({ serviceId, open, held }: TrafficSample): TrafficSample {
  return TrafficSample.fromPartial({ serviceId, open, held });
}
