import type { Demand } from '../../../proto/gen/swarm/autoscale.ts';

/** A load within this fraction of the target changes nothing. */
export const TOLERANCE = 0.1;

/** Readings in a row that make a scale-up, and over which a scale-down averages. */
const SHORT_WINDOW = 3;
/** A load that is too noisy for that counts by its mean, in `SHORT_WINDOW` blocks of this length. */
const BLOCK = 10;
/** The most that one step multiplies the ready replicas by: a queue grows while tasks start. */
const STEP_MAX = 10;
/** Saturated tasks hide how much load they turn away, so their number is multiplied blindly. */
const SATURATED_STEP = { first: 2, further: 3 };
/** A load per replica that more replicas change by less than this is capped. */
const PLATEAU = 0.07;

export type MetricName = 'cpu' | 'rps' | 'concurrency';

/** Totals over all replicas, in the unit of the target. */
export interface Reading {
  readonly ready: number;
  readonly total: number;
  /** The part that may cause a scale-up. */
  readonly steady: number;
  readonly isSaturated: boolean;
}

/** Loads are in replicas: a total divided by the target. */
interface Point {
  readonly ready: number;
  readonly load: number;
  readonly steady: number;
  readonly isSaturated: boolean;
}

export interface ScaleUp {
  readonly demand: Demand;
  readonly isSaturated: boolean;
}

/** The recent readings of one target, one per sample period. */
export class Metric {
  readonly name: MetricName;
  readonly #target: number;
  /** The short window. */
  readonly #points: Point[] = [];
  /** The steady load of all blocks. */
  readonly #history: number[] = [];
  /** The reading at the last scale-up, until it leaves `#history`. */
  #overload: Point | undefined;
  #sinceScaled = 0;

  constructor(name: MetricName, target: number) {
    this.name = name;
    this.#target = target;
  }

  add({ ready, total, steady: steadyTotal, isSaturated: isAtCap }: Reading): void {
    const steady = steadyTotal / this.#target;
    const isSaturated = steady > ready && (isAtCap || this.#isPlateau(steady, ready));
    this.#sinceScaled++;
    this.#points.push({ ready, load: total / this.#target, steady, isSaturated });
    if (this.#points.length > SHORT_WINDOW) this.#points.shift();
    if (this.#history.push(steady) > SHORT_WINDOW * BLOCK) this.#history.shift();
    if (this.#sinceScaled >= SHORT_WINDOW * BLOCK) this.#overload = undefined;
  }

  /** In replicas. */
  get load(): number {
    return this.#points.reduce((sum, { load }) => sum + load, 0) / (this.#points.length || 1);
  }

  get demand(): Demand {
    const { load } = this;
    return this.#demandOf(load, load);
  }

  /** Undefined unless the load has been beyond the tolerance of `replicas` for a whole window. */
  scaleUp(replicas: number): ScaleUp | undefined {
    const recent = this.#points;
    const last = recent[SHORT_WINDOW - 1];
    const mean = this.#meanLoad();
    if (!last || (last.steady <= last.ready && mean <= replicas) || this.#isDraining(recent))
      return undefined;
    const lowest = Math.min(...recent.map(({ steady }) => steady));
    const isRise = lowest > replicas && lowest > replicas * (1 + TOLERANCE + this.#noise());
    const load = Math.max(isRise ? lowest : 0, mean);
    const ready = Math.min(...recent.map((point) => point.ready));
    const isFurther = this.#overload && ready > this.#overload.ready;
    const guess = ready * SATURATED_STEP[isFurther ? 'further' : 'first'];
    const isSaturated = recent.every((point) => point.isSaturated) && guess > load;
    const needed = Math.min(isSaturated ? guess : load, STEP_MAX * ready);
    if (needed <= replicas * (1 + TOLERANCE)) return undefined;
    return { demand: this.#demandOf(isSaturated ? last.steady : load, needed), isSaturated };
  }

  scaled(): void {
    this.#sinceScaled = 0;
    const last = this.#points.at(-1);
    this.#overload = last && last.steady > last.ready ? last : undefined;
  }

  #demandOf(load: number, needed: number): Demand {
    const value = (load * this.#target) / (this.#points.at(-1)?.ready || 1);
    return { metric: this.name, value, target: this.#target, replicas: roundUp(needed) };
  }

  /** The last scale-up did not lower the load per replica. Nothing caps concurrency. */
  #isPlateau(steady: number, ready: number): boolean {
    const before = this.#overload;
    if (!before || this.name === 'concurrency' || ready < before.ready * (1 + TOLERANCE))
      return false;
    return Math.abs(steady / ready / (before.steady / before.ready) - 1) < PLATEAU;
  }

  /** A backlog that shrinks has enough replicas. */
  #isDraining(recent: readonly Point[]): boolean {
    const falls = ({ load }: Point, index: number) => load < (recent[index - 1]?.load ?? Infinity);
    return this.name === 'concurrency' && recent.every(falls);
  }

  /** The median relative change between readings, which a step in load does not move. */
  #noise(): number {
    const loads = this.#history;
    const changes = loads.slice(1).map((load, index) => {
      const before = loads[index] ?? load;
      return (2 * Math.abs(load - before)) / (load + before || 1);
    });
    return changes.sort((a, b) => a - b)[(changes.length - 1) >> 1] ?? 0;
  }

  /** The lowest mean of a block, or 0 while the blocks have load that a decision has dealt with. */
  #meanLoad(): number {
    if (this.#sinceScaled < SHORT_WINDOW * BLOCK) return 0;
    let [lowest, sum, count] = [Infinity, 0, 0];
    for (const steady of this.#history) {
      sum += steady;
      if (++count % BLOCK > 0) continue;
      lowest = Math.min(lowest, sum / BLOCK);
      sum = 0;
    }
    return lowest;
  }
}

/** A rounding error must not add a replica. */
export function roundUp(load: number): number {
  return Math.max(0, Math.ceil(load - 1e-6));
}
