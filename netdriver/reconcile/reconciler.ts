import { type Clock, type Timer, untilNextTick } from '../../common/async/clock.ts';
import type { Startable } from '../../common/async/startable.ts';
import { TriggerLoop } from '../../common/async/trigger-loop.ts';
import { errorMessage } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import type { Random } from '../../common/random.ts';

/** How often it is asked whether the kernel told of a change. */
const LOOK_MS = 500;
/** Changes come in bursts; those of this time are looked at together. */
const GATHER_MS = 200;
/** While much changes, as when many containers start, at most one part in so many of the time is spent. */
const REST = 50;
const REST_MAX_MS = 1_000;
/** Between comparisons that nobody asked for. Their moments differ from node to node. */
const PERIOD_MIN_MS = 120_000;
const PERIOD_MAX_MS = 240_000;
const RETRY_MS = 1_000;

/** One thing that was not as it should be, and is again. */
export interface Repair {
  /** The label of the metric, one of a few words: `table`, `route`, … */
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
  /** Whether something changed since the call before. It may throw: then only time tells. */
  readonly hasNews: () => boolean;
  /** Compares all that is with what should be, and repairs what differs. Calls never overlap. */
  readonly compare: (signal: AbortSignal) => Promise<readonly Repair[]>;
  readonly onRepair: (repair: Repair) => void;
}

/**
 * Decides when the kernel is compared with the plan: soon after it told of a change or somebody
 * called `trigger`, and now and then without a reason, for what was never notified. Our own changes
 * of devices are notified too, so `compare` must cost little when there is nothing to repair.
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

  /** Compares at once, and from then on. */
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

  /** It is tried again every second; the same words need not be said again. */
  #failed(error: string): void {
    if (error === this.#failure) return;
    this.#failure = error;
    this.#components.logger.error({ error }, 'cannot check the network of this node for drift');
  }
}
