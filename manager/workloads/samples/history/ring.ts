import { METRICS_LIMITS } from '../../../../common/limits/metrics.ts';
import type { VersionSeries } from '../../../../proto/gen/swarm/service_metrics.ts';

export const STEP_MS = 10_000;
export const HISTORY_MS = METRICS_LIMITS.history.max * 1_000;
export const STEPS = HISTORY_MS / STEP_MS;

const METRICS = ['requests', 'errors', 'medianMs', 'p95Ms', 'cpuCores', 'replicas'] as const;
type Metric = (typeof METRICS)[number];

/** One version in one step. NaN is unknown. */
export type Point = Readonly<Record<Metric, number>>;

/** A ring buffer of one version's last `STEPS` points, in 8.4 KiB. */
export class Ring {
  readonly #values = new Float32Array(STEPS * METRICS.length);
  #last = -Infinity;

  /** Steps must ascend. Those that were skipped become gaps. */
  write(step: number, point: Point): void {
    for (let gap = Math.max(this.#last + 1, step - STEPS); gap < step; gap++)
      this.#values.fill(NaN, offsetOf(gap), offsetOf(gap) + METRICS.length);
    for (const [i, metric] of METRICS.entries()) this.#values[offsetOf(step) + i] = point[metric];
    this.#last = step;
  }

  isEmptyAt(step: number): boolean {
    return step - this.#last >= STEPS;
  }

  /** `STEPS` values from step `first` on. */
  read(first: number): VersionSeries {
    const column = (i: number) =>
      Array.from({ length: STEPS }, (_, index) => {
        const step = first + index;
        const isKept = step <= this.#last && step > this.#last - STEPS;
        return isKept ? this.#values[offsetOf(step) + i] : NaN;
      });
    const columns = METRICS.map((metric, i) => [metric, column(i)]);
    return Object.fromEntries(columns) as Record<Metric, number[]>;
  }
}

/** Steps before the monotonic clock's origin are negative. */
function offsetOf(step: number): number {
  return (((step % STEPS) + STEPS) % STEPS) * METRICS.length;
}
