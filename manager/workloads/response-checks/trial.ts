import type { TaskResponses } from '../../../proto/gen/swarm/samples.ts';
import { TRIAL_MS } from '../../model/thresholds.ts';
import {
  addCounts,
  type Counts,
  errorRate,
  excessOf,
  missesMost,
  missesOf,
  noCounts,
  type Versions,
} from '../canary/analysis/counts.ts';
import { describeErrors, describeMisses } from '../canary/analysis/reasons.ts';
import { TrafficComparison } from '../canary/analysis/traffic-comparison.ts';

/** With fewer, the trial takes twice as long. */
const ENOUGH_REQUESTS = 20;
const TOLERATED_EXCESS = 0.1;
/** Without a control group, only a stark difference counts. */
const STARK_EXCESS = 0.2;
const MIN_REQUESTS = 5;
const RECENT_MS = 6_000;
/** Of the old version's last sample reports, which stand in for a control group. */
const BASELINE_REPORTS = 10;

export type Responses = Omit<TaskResponses, 'taskId'>;
export type TrialVerdict =
  | { readonly kind: 'pending' | 'passed' }
  | { readonly kind: 'failed'; readonly failure: string };

export function sumOf(parts: readonly Responses[]): Counts & Responses {
  const sum = noCounts();
  for (const part of parts) addCounts(sum, { ...part, latency: [] });
  return { ...sum, served: parts.reduce((total, part) => total + servedOf(part), 0) };
}

/** An entry node of 0.4.0 does not tell 2xx and 3xx from most 4xx. */
function servedOf({ served, requests, errors, notFound }: Responses): number {
  return served ?? requests - errors - notFound;
}

/** What the old version of a service answered last. */
export class Baseline {
  readonly reports: Responses[] = [];

  add(responses: Responses): void {
    if (responses.requests > 0) this.reports.push(responses);
    if (this.reports.length > BASELINE_REPORTS) this.reports.shift();
  }
}

interface TrialInit {
  readonly timeoutMs: number;
  /** Without a control group, failures may be those of an outage for so long. */
  readonly outageMs: number;
  /** What the probe found. Then only clients' requests that succeed pass the task. */
  readonly doubt: string;
}

/** Judges a new task by clients' requests. See docs/internals/canaries.md#response-checks. */
export class Trial {
  readonly #init: TrialInit;
  readonly #baseline: Baseline;
  readonly #comparison = new TrafficComparison(0);
  readonly #totals: Versions<Counts> = { stable: noCounts(), canary: noCounts() };
  #recent: (Versions<Responses> & { readonly atMs: number })[] = [];
  /** The task has answered as well as the old version for a while, so a later failure may be an outage. */
  #hasWorked = false;
  #served = 0;

  constructor(baseline: Baseline, init: TrialInit) {
    this.#baseline = baseline;
    this.#init = init;
  }

  /** `canary` is the task, and `stable` the old version. */
  add(nodeId: string, { stable, canary }: Versions<Responses>, atMs: number): void {
    const sample = { stable: { ...stable, latency: [] }, canary: { ...canary, latency: [] } };
    this.#comparison.add(nodeId, sample, atMs);
    addCounts(this.#totals.stable, sample.stable);
    addCounts(this.#totals.canary, sample.canary);
    this.#served += servedOf(canary);
    if (stable.requests + canary.requests === 0) return;
    this.#recent = this.#recent.filter((one) => atMs - one.atMs < RECENT_MS);
    this.#recent.push({ stable, canary, atMs });
    const own = this.#recentOf('canary');
    if (
      own.requests >= MIN_REQUESTS &&
      !isWorse({ stable: sumOf(this.#baseline.reports), canary: own })
    )
      this.#hasWorked = true;
  }

  /** What speaks against the task so far; undefined if nothing does. */
  get suspicion(): string | undefined {
    const versions = { stable: sumOf(this.#baseline.reports), canary: this.#totals.canary };
    return isWorse(versions) ? describe(versions) : undefined;
  }

  judge(elapsedMs: number): TrialVerdict {
    const { timeoutMs, doubt } = this.#init;
    const isComplete = elapsedMs >= Math.max(timeoutMs, 2 * TRIAL_MS);
    this.#comparison.closeStrata(elapsedMs, isComplete);
    const hasControl = this.#recentOf('stable').requests > 0;
    const failure = hasControl ? this.#failure(isComplete) : this.#failureWithoutControl();
    if (isComplete && this.#failsAlone())
      return { kind: 'failed', failure: describe(this.#totals) };
    const earliestMs = hasControl || doubt ? 2 * TRIAL_MS : this.#init.outageMs;
    if (failure) return elapsedMs < earliestMs ? { kind: 'pending' } : { kind: 'failed', failure };
    const { requests } = this.#totals.canary;
    const isConfirmed = elapsedMs >= 2 * TRIAL_MS && requests >= MIN_REQUESTS && this.#served === 0;
    if (doubt && !this.#overrulesProbe())
      return isComplete || isConfirmed ? { kind: 'failed', failure: doubt } : { kind: 'pending' };
    const isDue = elapsedMs >= TRIAL_MS * (requests >= ENOUGH_REQUESTS ? 1 : 2);
    return { kind: isComplete || (isDue && !this.#isSuspect()) ? 'passed' : 'pending' };
  }

  /** Static files and redirects do not excuse a task that answers its other requests with 400. */
  #overrulesProbe(): boolean {
    const versions = { stable: sumOf(this.#baseline.reports), canary: this.#totals.canary };
    return this.#served >= MIN_REQUESTS && excessOf(versions, 'badRequests') < STARK_EXCESS;
  }

  /** Few requests may look well by chance, so only many clear a suspicion. */
  #isSuspect(): boolean {
    const own = this.#recentOf('canary');
    const stable = sumOf(this.#baseline.reports);
    return own.requests >= ENOUGH_REQUESTS
      ? isWorse({ stable, canary: own })
      : this.suspicion !== undefined;
  }

  #failure(isComplete: boolean): string | undefined {
    const recent = { stable: this.#recentOf('stable'), canary: this.#recentOf('canary') };
    const isSignificant =
      this.#comparison.hasMoreErrors(isComplete) ||
      (missesMost(this.#totals) && this.#comparison.hasMoreMisses(isComplete));
    return isSignificant && isWorse(recent) ? describe(this.#totals) : undefined;
  }

  /** On a quiet site, too few requests of both versions coincide for the test. */
  #failsAlone(): boolean {
    const { stable, canary } = this.#totals;
    const hasEnough = Math.min(stable.requests, canary.errors) >= MIN_REQUESTS;
    return hasEnough && stable.errors === 0 && this.#served === 0;
  }

  /** Only its start and its duration tell a bad release from an outage. */
  #failureWithoutControl(): string | undefined {
    const { reports } = this.#baseline;
    const { canary } = this.#totals;
    const stable = sumOf(reports);
    if (this.#hasWorked || stable.requests < MIN_REQUESTS) return undefined;
    if (canary.errors + missesOf(canary) < MIN_REQUESTS) return undefined;
    const isStark = [stable, sumOf(reports.slice(-1))].every((before) =>
      isWorse({ stable: before, canary }, STARK_EXCESS),
    );
    const lasts = isWorse({ stable, canary: this.#recentOf('canary') });
    return isStark && lasts ? describe({ stable, canary }) : undefined;
  }

  #recentOf(version: keyof Versions<Counts>): Counts {
    return sumOf(this.#recent.map((one) => one[version]));
  }
}

function isWorse(versions: Versions<Counts>, excess = TOLERATED_EXCESS): boolean {
  return errorRate(versions.canary) - errorRate(versions.stable) >= excess || missesMost(versions);
}

function describe(versions: Versions<Counts>): string {
  return missesMost(versions) ? describeMisses(versions) : describeErrors(versions);
}
