import { SAMPLE_PERIOD_MS } from '../../../../common/workloads/samples/period.ts';
import { conditionalLogLikelihood, isSignificant, type Table } from './sprt.ts';

export interface Hypothesis {
  /** The null hypothesis: the canary's odds of a hit are at most this multiple of the stable's. */
  readonly oddsRatio: number;
  readonly alpha: number;
}

/** The sums over the strata that closed in one sample period. */
interface Slice {
  readonly period: number;
  readonly logRatios: readonly number[];
  readonly canaryHits: number;
  /** The numerator and denominator of the Mantel-Haenszel risk difference. */
  readonly excess: number;
  readonly weight: number;
}

/** Risk differences: the fraction of the canary's requests that are hits, minus the stable's. */
export interface Effect {
  readonly overall: number;
  /** Without the worst burst, which a GC pause or a network blip on one task could explain. */
  readonly sustained: number;
  /** Enough time remains beside a whole burst. */
  readonly outlastsBurst: boolean;
}

/** The alternatives, as multiples of the null hypothesis's odds ratio. */
const ALTERNATIVES = [2, 6, 60];
const MIN_CANARY_HITS = 5;
const BURST_SLICES = 3;
const MIN_SLICES_BESIDE_BURST = 2;
const RECENT_SLICES = 15;
/** Older slices are merged. */
const MAX_SLICES = 300;

const NO_EFFECT: Effect = { overall: 0, sustained: 0, outlastsBurst: false };
const EMPTY: Slice = {
  period: 0,
  logRatios: ALTERNATIVES.map(() => 0),
  canaryHits: 0,
  excess: 0,
  weight: 0,
};

/** A sequential test of stratified 2×2 tables. An effect that is not significant is reported as 0. */
export class StratifiedTest {
  readonly #hypothesis: Hypothesis;
  readonly #slices: Slice[] = [];
  #total = EMPTY;

  constructor(hypothesis: Hypothesis) {
    this.#hypothesis = hypothesis;
  }

  add(table: Table, elapsedMs: number): void {
    const { stable, canary } = table;
    if (stable.total === 0 || canary.total === 0) return;
    const { oddsRatio } = this.#hypothesis;
    const underNull = conditionalLogLikelihood(table, oddsRatio);
    const weight = (stable.total * canary.total) / (stable.total + canary.total);
    const slice: Slice = {
      period: Math.floor(elapsedMs / SAMPLE_PERIOD_MS),
      logRatios: ALTERNATIVES.map(
        (factor) => conditionalLogLikelihood(table, factor * oddsRatio) - underNull,
      ),
      canaryHits: canary.hits,
      excess: weight * (canary.hits / canary.total - stable.hits / stable.total),
      weight,
    };
    this.#total = merge(this.#total, slice);
    const slices = this.#slices;
    slices.push(slice);
    if (slices.at(-2)?.period === slice.period) slices.push(sum(slices.splice(-2)));
    if (slices.length > MAX_SLICES) slices.unshift(sum(slices.splice(0, 2)));
  }

  effect(): Effect {
    return this.#effectOf(this.#slices, this.#total);
  }

  /** A release that turns bad late in a long step must not hide behind its good start. */
  recentEffect(): Effect {
    const recent = this.#slices.slice(-RECENT_SLICES);
    return this.#effectOf(recent, sum(recent));
  }

  #effectOf(slices: readonly Slice[], total: Slice): Effect {
    if (total.canaryHits < MIN_CANARY_HITS) return NO_EFFECT;
    if (!isSignificant(total.logRatios, this.#hypothesis.alpha)) return NO_EFFECT;
    const overall = total.excess / total.weight;
    const length = Math.min(BURST_SLICES, slices.length - MIN_SLICES_BESIDE_BURST);
    let sustained = overall;
    for (let start = 0; length > 0 && start + length <= slices.length; start++) {
      const burst = sum(slices.slice(start, start + length));
      sustained = Math.min(
        sustained,
        (total.excess - burst.excess) / (total.weight - burst.weight),
      );
    }
    return { overall, sustained, outlastsBurst: length === BURST_SLICES };
  }
}

function sum(slices: readonly Slice[]): Slice {
  return slices.reduce(merge, EMPTY);
}

function merge(earlier: Slice, later: Slice): Slice {
  return {
    period: later.period,
    logRatios: earlier.logRatios.map((logRatio, index) => logRatio + (later.logRatios[index] ?? 0)),
    canaryHits: earlier.canaryHits + later.canaryHits,
    excess: earlier.excess + later.excess,
    weight: earlier.weight + later.weight,
  };
}
