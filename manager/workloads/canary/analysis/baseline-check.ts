import { SAMPLE_PERIOD_MS } from '../../../../common/workloads/samples/period.ts';
import type { CanaryComparison } from '../../../../proto/gen/swarm/canary.ts';
import type { RequestCounts } from '../../../../proto/gen/swarm/samples.ts';
import { addCounts, errorRate, noCounts } from './counts.ts';

const TOLERATED_EXCESS = 0.1;
const BATCH_REQUESTS = 20;
const WINDOW_BATCHES = 25;
/** If the new version had no share before, errors from the switch onwards are likely its own. */
const BATCHES_AFTER_SWITCH = 8;
const BAD_FRACTION = 0.9;
const MIN_ERRORS = 25;

/**
 * At 100 % no control group remains, and only its duration tells a bad release from an outage.
 * The error rate must exceed the old version's previous one in most batches of requests.
 */
export class BaselineCheck {
  readonly #maxErrorRate: number;
  readonly #batchesToStopEarly: number;
  readonly #areBad: boolean[] = [];
  #batch = noCounts();
  #period = -1;
  #errors = 0;

  constructor(previous: CanaryComparison | undefined) {
    this.#maxErrorRate = errorRate(previous?.stable ?? noCounts()) + TOLERATED_EXCESS;
    this.#batchesToStopEarly = previous?.share ? WINDOW_BATCHES : BATCHES_AFTER_SWITCH;
  }

  add(counts: RequestCounts | undefined, elapsedMs: number): void {
    addCounts(this.#batch, counts);
    const period = Math.floor(elapsedMs / SAMPLE_PERIOD_MS);
    if (this.#batch.requests < BATCH_REQUESTS || period === this.#period) return;
    this.#areBad.push(errorRate(this.#batch) > this.#maxErrorRate);
    if (this.#areBad.length > WINDOW_BATCHES) this.#areBad.shift();
    this.#errors += this.#batch.errors;
    this.#batch = noCounts();
    this.#period = period;
  }

  hasMoreErrors(isComplete: boolean): boolean {
    const batches = this.#areBad.length;
    if (this.#errors < MIN_ERRORS || (!isComplete && batches < this.#batchesToStopEarly))
      return false;
    return this.#areBad.filter(Boolean).length >= BAD_FRACTION * batches;
  }
}
