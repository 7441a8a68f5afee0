import { type Clock, type Timer, untilNextTick } from '../../common/async/clock.ts';
import type { Startable } from '../../common/async/startable.ts';
import { TriggerLoop } from '../../common/async/trigger-loop.ts';
import { errorMessage } from '../../common/base/errors.ts';
import type { Random } from '../../common/base/random.ts';
import type { Logger } from '../../common/log/logger.ts';

/** The polling interval for kernel notifications. */
const LOOK_MS = 500;
/** Changes come in bursts; those within this window are handled together. */
const GATHER_MS = 200;
/** Under heavy change, as when many containers start, at most 1/REST of the time goes to comparing. */
const REST = 50;
const REST_MAX_MS = 1_000;
/** The interval between periodic comparisons, jittered across nodes. */
const PERIOD_MIN_MS = 120_000;
const PERIOD_MAX_MS = 240_000;
const RETRY_MS = 1_000;

/** One repaired instance of drift. */
export interface Repair {
  /** The metric label, from a small set: `table`, `route`, … */
  readonly kind: string;
  /** For the log: what was missing or wrong. */
  readonly what: string;
  /** The namespace, '' for the host's. */
  readonly netns: string;
}

export interface ReconcilerComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Whether anything changed since the previous call. If it throws, only the periodic comparison remains. */
  readonly hasNews: () => boolean;
  /** Compares actual and desired state, and repairs the drift. Calls never overlap. */
  readonly compare: (signal: AbortSignal) => Promise<readonly Repair[]>;
  readonly onRepair: (repair: Repair) => void;
}

/**
 * Schedules comparisons of the kernel with the plan: soon after a notification or `trigger`, and periodically
 * for changes that are never notified. Our own device changes are notified too, so `compare` must be cheap
 * when there is no drift.
 */
export class Reconciler implements Startable {
  readonly #components: ReconcilerComponents;
  readonly #loop: TriggerLoop;
  #timer: Timer | undefined;
  #isGathering = false;
  #failure = '';
  /** How long the last comparison took. */
  #tookMs = 0;

  constructor(components: ReconcilerComponents) {
    this.#components = components;
    this.#loop = new TriggerLoop(components, {
      act: (signal) => this.#compare(signal),
      retryMs: RETRY_MS,
      onFailure: (error) => this.#failed(errorMessage(error)),
    });
  }

  /** Compares immediately, then on schedule. */
  start(): Promise<void> {
    this.#look();
    return this.#loop.start();
  }

  /** Resolves when no comparison runs. */
  stop(): Promise<void> {
    this.#timer?.cancel();
    return this.#loop.stop();
  }

  trigger(): void {
    if (this.#isGathering) return;
    this.#isGathering = true;
    this.#loop.fireIn(Math.max(GATHER_MS, Math.min(this.#tookMs * REST, REST_MAX_MS)));
  }

  #look(): void {
    const { clock, hasNews } = this.#components;
    this.#timer = clock.setTimer(untilNextTick(clock, LOOK_MS), () => this.#look());
    try {
      if (hasNews()) this.trigger();
    } catch (error) {
      this.#failed(errorMessage(error));
    }
  }

  async #compare(signal: AbortSignal): Promise<void> {
    const { clock, compare, logger, onRepair, random } = this.#components;
    this.#isGathering = false;
    const start = clock.monotonic();
    const repairs = await compare(signal);
    this.#tookMs = clock.monotonic() - start;
    for (const repair of repairs) {
      const { kind, what, netns } = repair;
      logger.warn({ kind, what, netns }, 'repaired the network of this node');
      onRepair(repair);
    }
    this.#failure = '';
    if (this.#isGathering) return;
    this.#loop.fireIn(PERIOD_MIN_MS + random.float() * (PERIOD_MAX_MS - PERIOD_MIN_MS));
  }

  /** A failed comparison is retried every second; a repeated error is logged once. */
  #failed(error: string): void {
    if (error === this.#failure) return;
    this.#failure = error;
    this.#components.logger.error({ error }, 'cannot check the network of this node for drift');
  }
}
