import { plural } from '../../../../common/base/text.ts';
import { SAMPLE_PERIOD_MS } from '../../../../common/workloads/samples/period.ts';
import {
  type CanaryComparison,
  CanaryComparison_Verdict as Verdict,
  type VersionFigures,
} from '../../../../proto/gen/swarm/canary.ts';
import type { RequestCounts, TrafficSample } from '../../../../proto/gen/swarm/samples.ts';
import {
  addCounts,
  type Counts,
  errorRate,
  latencyMs,
  missesMost,
  noCounts,
  type Versions,
} from './counts.ts';
import { describeErrors, describeLatency, describeMisses, failedRequests } from './reasons.ts';
import { TrafficComparison } from './traffic-comparison.ts';
import { Unanswered } from './unanswered.ts';

interface TaskCounts {
  readonly tasks: number;
  readonly restarts: number;
}

const TOLERATED_RATE_RATIO = 3;
const MIN_RESTARTS = 2;
const MIN_RESTARTS_TO_STOP_EARLY = 3;

const TOLERATED_EXCESS = 0.1;
const BATCH_REQUESTS = 20;
const WINDOW_BATCHES = 25;
/** If the new version had no share before, errors from the switch onwards are likely its own. */
const BATCHES_AFTER_SWITCH = 8;
const BAD_FRACTION = 0.9;
const MIN_ERRORS = 25;

export interface StepInit {
  readonly canaryId: string;
  /** In percent. */
  readonly share: number;
  readonly intervalMs: number;
  readonly hasRoutes: boolean;
  /** Sticky clients stay on the old version, so the new one may get less than its share. */
  readonly isSticky: boolean;
  /** The previous step's result, which is the baseline at 100 %. */
  readonly previous?: CanaryComparison | undefined;
}

export interface StepProgress extends Versions<TaskCounts> {
  readonly elapsedMs: number;
  /** The whole interval was observed. The verdict may still be pending, for requests that hang. */
  readonly isComplete: boolean;
}

/** Per version. With fewer, even 20 % of errors would often go unnoticed. */
const MIN_MEASURED_REQUESTS = 50;
const OUTAGE_ERROR_RATE = 0.8;
/** So much higher an error rate is no measured pass, even if chance could explain it. */
const INCONCLUSIVE_EXCESS = 0.05;

/** Judges one step of a canary in bounded memory. See docs/internals/canaries.md#the-test. */
export class StepAnalysis {
  readonly #init: StepInit;
  readonly #totals: Versions<Counts> = { stable: noCounts(), canary: noCounts() };
  readonly #traffic: TrafficComparison;
  #baseline: BaselineCheck;
  readonly #unanswered: Unanswered;

  constructor(init: StepInit) {
    this.#init = init;
    this.#traffic = new TrafficComparison(init.intervalMs);
    this.#baseline = new BaselineCheck(init.previous);
    this.#unanswered = new Unanswered(init, this.#totals);
  }

  add(nodeId: string, sample: TrafficSample, elapsedMs: number): void {
    const { canaryId, share } = this.#init;
    const { stable } = sample;
    const canary = sample.canaryId === canaryId ? sample.canary : undefined;
    addCounts(this.#totals.stable, stable, 'stable');
    addCounts(this.#totals.canary, canary);
    // At any share, the control group is missing for as long as the old version has no requests.
    if (share < 100 && stable?.requests) this.#baseline = new BaselineCheck(this.#init.previous);
    else this.#baseline.add(canary, elapsedMs);
    if (share === 0) return;
    this.#traffic.add(nodeId, { stable, canary }, elapsedMs);
    this.#unanswered.add(nodeId, { stable, canary }, elapsedMs);
  }

  compare(progress: StepProgress): CanaryComparison {
    this.#traffic.closeStrata(progress.elapsedMs, progress.isComplete);
    this.#unanswered.advanceTo(progress.elapsedMs);
    return {
      share: this.#init.share,
      durationMs: Math.round(progress.elapsedMs),
      stable: figures(this.#totals.stable, progress.stable),
      canary: figures(this.#totals.canary, progress.canary),
      ...this.#judge(progress),
    };
  }

  #judge(progress: StepProgress): Pick<CanaryComparison, 'verdict' | 'reason'> {
    const { isComplete } = progress;
    const failure =
      restartFailure(progress, isComplete) ??
      this.#trafficFailure(isComplete) ??
      this.#unanswered.failure(progress.elapsedMs, isComplete);
    if (failure) return { verdict: Verdict.FAILED, reason: failure };
    if (!isComplete) return { verdict: Verdict.PENDING, reason: '' };
    const { awaited } = this.#unanswered;
    if (awaited > 0) {
      const reason = `waiting for the new version to answer ${plural(awaited, 'request')}`;
      return { verdict: Verdict.PENDING, reason };
    }
    const cause = this.#whyUnmeasured();
    return cause
      ? { verdict: Verdict.PASSED_BY_HEALTH, reason: `${cause}; judged by health and restarts` }
      : {
          verdict: Verdict.PASSED,
          reason: 'no significant increase in errors, latency or restarts',
        };
  }

  #trafficFailure(isComplete: boolean): string | undefined {
    if (this.#traffic.hasMoreErrors(isComplete)) return describeErrors(this.#totals);
    if (missesMost(this.#totals) && this.#traffic.hasMoreMisses(isComplete))
      return describeMisses(this.#totals);
    const slowBucket = this.#traffic.slowBucket(isComplete);
    if (slowBucket !== undefined) return describeLatency(this.#totals, slowBucket);
    if (!this.#baseline.hasMoreErrors(isComplete)) return undefined;
    const before = this.#init.previous?.stable;
    const baseline = before?.requests
      ? `, the old one ${failedRequests(before)} in the previous step`
      : '';
    return `the new version failed ${failedRequests(this.#totals.canary)}${baseline}`;
  }

  #whyUnmeasured(): string | undefined {
    const { share, hasRoutes } = this.#init;
    const { stable, canary } = this.#totals;
    if (!hasRoutes) return 'the service has no routes, so requests were not measured';
    if (share === 0) return 'requests are not compared at a share of 0%';
    if (share === 100) return 'at a share of 100% the old version has no traffic to compare with';
    if (Math.min(stable.requests, canary.requests) < MIN_MEASURED_REQUESTS) {
      return (
        `too little traffic to measure (${plural(canary.requests, 'request')} to the new version, ` +
        `${stable.requests} to the old one; each needs ${MIN_MEASURED_REQUESTS})`
      );
    }
    if (this.#traffic.comparedRequests < MIN_MEASURED_REQUESTS) {
      return 'too little traffic reached both versions at the same time and entry node to measure';
    }
    if (errorRate(canary) - errorRate(stable) >= INCONCLUSIVE_EXCESS) {
      return `the comparison is inconclusive: ${describeErrors(this.#totals)}`;
    }
    if (errorRate(canary) >= OUTAGE_ERROR_RATE) {
      return `both versions failed too many requests to measure: ${describeErrors(this.#totals)}`;
    }
    return undefined;
  }
}

function figures(counts: Counts, { tasks, restarts }: TaskCounts): VersionFigures {
  const { requests, errors } = counts;
  return {
    tasks,
    restarts,
    requests,
    errors,
    medianMs: latencyMs(counts, 0.5),
    p95Ms: latencyMs(counts, 0.95),
  };
}

/**
 * At 100 % no control group remains, and only its duration tells a bad release from an outage.
 * The error rate must exceed the old version's previous one in most batches of requests.
 */
class BaselineCheck {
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

/** A rule, since restarts are too few for a test: the restart delay allows a handful per step. */
function restartFailure(
  { stable, canary }: Versions<TaskCounts>,
  isComplete: boolean,
): string | undefined {
  // A shared outage may hit the new tasks first, so stopping early requires a repeated crash.
  const required = isComplete
    ? MIN_RESTARTS
    : Math.max(MIN_RESTARTS_TO_STOP_EARLY, canary.tasks + 1);
  if (canary.restarts < required) return undefined;
  if (perTask(canary) <= TOLERATED_RATE_RATIO * perTask(stable)) return undefined;
  return `the new version had ${describe(canary)}, the old one ${describe(stable)}`;
}

function perTask({ tasks, restarts }: TaskCounts): number {
  return restarts / Math.max(1, tasks);
}

function describe({ tasks, restarts }: TaskCounts): string {
  return `${plural(restarts, 'restart')} in ${plural(tasks, 'task')}`;
}
