import {
  type CanaryComparison,
  CanaryComparison_Verdict as Verdict,
} from '../../../proto/gen/swarm/canary.ts';
import type { RequestCounts } from '../../../proto/gen/swarm/samples.ts';
import { addCounts, errorRate, noCounts } from './counts.ts';

const TOLERATED_EXCESS = 0.1;
const BATCH_REQUESTS = 10;
const CONSECUTIVE_BATCHES = 3;
const BATCH_MS = 3000;
/** After a measured pass, errors are more likely an outage, so they must last longer. */
const BATCH_MS_AFTER_PASS = 15_000;

/**
 * At 100 % no control group remains, and only its duration tells a bad release from an outage.
 * The error rate must exceed the old version's previous one in consecutive batches.
 */
export class BaselineCheck {
  readonly #maxErrorRate: number;
  readonly #batchMs: number;
  #batch = noCounts();
  #openedMs = 0;
  #badBatches = 0;
  #wasEverGood = false;

  constructor(intervalMs: number, previous: CanaryComparison | undefined) {
    this.#maxErrorRate = errorRate(previous?.stable ?? noCounts()) + TOLERATED_EXCESS;
    const batchMs = previous?.verdict === Verdict.PASSED ? BATCH_MS_AFTER_PASS : BATCH_MS;
    this.#batchMs = Math.min(batchMs, intervalMs / (CONSECUTIVE_BATCHES + 2));
  }

  add(counts: RequestCounts | undefined, elapsedMs: number): void {
    addCounts(this.#batch, counts);
    if (this.#batch.requests < BATCH_REQUESTS || elapsedMs - this.#openedMs < this.#batchMs) return;
    const isBad = errorRate(this.#batch) > this.#maxErrorRate;
    this.#badBatches = isBad ? this.#badBatches + 1 : 0;
    this.#wasEverGood ||= !isBad;
    this.#batch = noCounts();
    this.#openedMs = elapsedMs;
  }

  hasMoreErrors(isComplete: boolean): boolean {
    // A short or quiet step may end before it has all batches.
    const required =
      isComplete && !this.#wasEverGood ? CONSECUTIVE_BATCHES - 1 : CONSECUTIVE_BATCHES;
    return this.#badBatches >= required;
  }
}
