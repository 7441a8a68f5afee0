import { FINE_BOUNDS_MS } from '../../../../common/workloads/samples/latency.ts';
import type { RequestCounts } from '../../../../proto/gen/swarm/samples.ts';
import {
  addCounts,
  type Counts,
  countFrom,
  errorRate,
  missesOf,
  noCounts,
  type Versions,
} from './counts.ts';
import { StratifiedTest } from './stratified-test.ts';

/** Consecutive samples of one entry node. Requests are compared only within their stratum. */
interface Stratum extends Versions<Counts> {
  readonly openedMs: number;
}

/** The risk differences that fail a step at its end, and before. */
interface Thresholds {
  readonly final: number;
  readonly early: number;
}

const ALPHA = 0.003;
const TOLERATED_ERROR_ODDS_RATIO = 1.2;
const ERRORS: Thresholds = { final: 0.01, early: 0.05 };
/** So many more errors over the whole step fail it even as a single burst. */
const SEVERE_ERRORS = 0.15;

const TOLERATED_LATENCY_FACTOR = 2;
const TOLERATED_LATENCY_MS = 4;
const SLOW_REQUESTS: Thresholds = { final: 0.03, early: 0.2 };
const MAX_WARM_UP_MS = 6000;

/** A stratum closes at either limit. Smaller ones would rarely contain both versions. */
const STRATUM_REQUESTS = 20;
const STRATUM_MS = 10_000;

/** Per fine bucket bound, the first slow bucket of each version. The canary's includes the tolerance. */
const CUTOFFS: readonly Versions<number>[] = FINE_BOUNDS_MS.flatMap((boundMs, bucket) => {
  const toleratedMs = Math.max(boundMs * TOLERATED_LATENCY_FACTOR, boundMs + TOLERATED_LATENCY_MS);
  const tolerated = FINE_BOUNDS_MS.findIndex((ms) => ms >= toleratedMs);
  return tolerated < 0 ? [] : [{ stable: bucket + 1, canary: tolerated + 1 }];
});

/** Compares the errors and latency of two versions that serve at the same time. */
export class TrafficComparison {
  readonly #warmUpMs: number;
  readonly #strata = new Map<string, Stratum>();
  readonly #errors = new StratifiedTest({ oddsRatio: TOLERATED_ERROR_ODDS_RATIO, alpha: ALPHA });
  readonly #misses = new StratifiedTest({ oddsRatio: TOLERATED_ERROR_ODDS_RATIO, alpha: ALPHA });
  readonly #latency = CUTOFFS.map((cutoff) => ({
    cutoff,
    // The Bonferroni correction.
    test: new StratifiedTest({ oddsRatio: 1, alpha: ALPHA / CUTOFFS.length }),
  }));
  readonly #compared = { stable: 0, canary: 0 };

  constructor(intervalMs: number) {
    this.#warmUpMs = Math.min(MAX_WARM_UP_MS, intervalMs / 3);
  }

  /** Of the version with fewer. A stratum that lacks a version compares nothing. */
  get comparedRequests(): number {
    return Math.min(this.#compared.stable, this.#compared.canary);
  }

  add(nodeId: string, sample: Versions<RequestCounts | undefined>, elapsedMs: number): void {
    const open = this.#strata.get(nodeId);
    if (open && this.#hasExpired(open, elapsedMs)) this.#close(nodeId, open, elapsedMs);
    const stratum = this.#strata.get(nodeId) ?? {
      stable: noCounts(),
      canary: noCounts(),
      openedMs: elapsedMs,
    };
    this.#strata.set(nodeId, stratum);
    addCounts(stratum.stable, sample.stable, 'stable');
    addCounts(stratum.canary, sample.canary);
    const requests = stratum.stable.requests + stratum.canary.requests;
    if (requests >= STRATUM_REQUESTS) this.#close(nodeId, stratum, elapsedMs);
  }

  closeStrata(elapsedMs: number, isComplete: boolean): void {
    for (const [nodeId, stratum] of this.#strata) {
      if (isComplete || this.#hasExpired(stratum, elapsedMs))
        this.#close(nodeId, stratum, elapsedMs);
    }
  }

  hasMoreErrors(isComplete: boolean): boolean {
    return (
      this.#errors.effect().overall >= SEVERE_ERRORS || exceeds(this.#errors, ERRORS, isComplete)
    );
  }

  hasMoreMisses(isComplete: boolean): boolean {
    return exceeds(this.#misses, ERRORS, isComplete);
  }

  /** The highest bucket that too many of the canary's requests reached, if any. */
  slowBucket(isComplete: boolean): number | undefined {
    return this.#latency.findLast(({ test }) => exceeds(test, SLOW_REQUESTS, isComplete))?.cutoff
      .canary;
  }

  #hasExpired({ openedMs }: Stratum, elapsedMs: number): boolean {
    return elapsedMs >= (openedMs < this.#warmUpMs ? this.#warmUpMs : openedMs + STRATUM_MS);
  }

  #close(nodeId: string, stratum: Stratum, elapsedMs: number): void {
    this.#strata.delete(nodeId);
    const { stable, canary } = stratum;
    if (stable.requests === 0 || canary.requests === 0) return;
    this.#compared.stable += stable.requests;
    this.#compared.canary += canary.requests;
    const failed = ({ errors, requests }: Counts) => ({ hits: errors, total: requests });
    this.#errors.add({ stable: failed(stable), canary: failed(canary) }, elapsedMs);
    const missed = (counts: Counts) => ({ hits: missesOf(counts), total: counts.requests });
    this.#misses.add({ stable: missed(stable), canary: missed(canary) }, elapsedMs);
    if (stratum.openedMs >= this.#warmUpMs) this.#addLatency(stratum, elapsedMs);
  }

  #addLatency({ stable, canary }: Stratum, elapsedMs: number): void {
    const stableTotal = countFrom(stable, 0);
    const canaryTotal = countFrom(canary, 0);
    // Errors are often fast. Counting those that the release fixes as slow lets such a fix pass.
    const fixed = Math.round(Math.max(0, errorRate(stable) - errorRate(canary)) * stableTotal);
    for (const { cutoff, test } of this.#latency) {
      const stableHits = Math.min(stableTotal, countFrom(stable, cutoff.stable) + fixed);
      const table = {
        stable: { hits: stableHits, total: stableTotal },
        canary: { hits: countFrom(canary, cutoff.canary), total: canaryTotal },
      };
      test.add(table, elapsedMs);
    }
  }
}

function exceeds(test: StratifiedTest, thresholds: Thresholds, isComplete: boolean): boolean {
  const effect = test.effect();
  if (isComplete && effect.sustained >= thresholds.final) return true;
  return [effect, test.recentEffect()].some(
    ({ sustained, outlastsBurst }) => outlastsBurst && sustained >= thresholds.early,
  );
}
