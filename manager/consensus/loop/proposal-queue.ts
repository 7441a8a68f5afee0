import type { Clock, Timer } from '../../../common/async/clock.ts';

/** Bounds the latency that batching adds where commits are slow, as between data centers. */
const BATCH_DELAY_MAX_MS = 10;

/**
 * Proposals that the core has not seen yet. An append costs every manager a message, a wake-up and
 * an fsync however many entries it has, so proposals wait briefly while an earlier batch is in flight.
 */
export class ProposalQueue {
  readonly #clock: Clock;
  readonly #wake: () => void;
  #payloads: Uint8Array[] = [];
  #timer: Timer | undefined;
  #isOverdue = false;

  /** `wake` is called when the proposals have waited long enough. */
  constructor(clock: Clock, wake: () => void) {
    this.#clock = clock;
    this.#wake = wake;
  }

  /** Returns the length of the queue. */
  push(data: Uint8Array): number {
    return this.#payloads.push(data);
  }

  /** Whether to propose now. If not, the first call starts the timer. */
  isDue(isBatchInFlight: boolean): boolean {
    if (this.#payloads.length === 0) return false;
    if (!isBatchInFlight || this.#isOverdue) return true;
    this.#timer ??= this.#clock.setTimer(BATCH_DELAY_MAX_MS, () => {
      this.#isOverdue = true;
      this.#wake();
    });
    return false;
  }

  take(): Uint8Array[] {
    const payloads = this.#payloads;
    this.#payloads = [];
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#isOverdue = false;
    return payloads;
  }
}
