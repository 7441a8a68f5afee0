import type { Clock } from '../../../../common/async/clock.ts';
import { METRICS_LIMITS } from '../../../../common/limits/metrics.ts';
import type { MetricSeries } from '../../../../proto/gen/swarm/service_metrics.ts';
import { type Point, Ring, STEP_MS, STEPS } from './ring.ts';

export interface Release {
  readonly atMs: number;
  readonly kind: 'update' | 'promotion' | 'rollback';
  readonly image: string;
}

/** One service's last hour. Its times are monotonic, so a step of the wall clock shifts all alike. */
export class ServiceHistory {
  readonly #stable = new Ring();
  #canary: Ring | undefined;
  readonly #releases: Release[] = [];

  record(step: number, stable: Point, canary: Point | undefined): void {
    this.#stable.write(step, stable);
    if (canary) {
      this.#canary ??= new Ring();
      this.#canary.write(step, canary);
    } else if (this.#canary?.isEmptyAt(step)) this.#canary = undefined;
  }

  mark(release: Release): void {
    if (this.#releases.push(release) > METRICS_LIMITS.releases.max) this.#releases.shift();
  }

  /** Ends with the last complete step. */
  read(clock: Clock): MetricSeries {
    const origin = clock.now() - clock.monotonic();
    const first = currentStep(clock) - STEPS;
    return {
      start: new Date(origin + first * STEP_MS),
      stepMs: STEP_MS,
      stable: this.#stable.read(first),
      canary: this.#canary?.read(first),
      releases: this.#releases
        .filter(({ atMs }) => atMs >= first * STEP_MS)
        .map(({ atMs, kind, image }) => ({ at: new Date(origin + atMs), kind, image })),
    };
  }
}

export function currentStep(clock: Clock): number {
  return Math.floor(clock.monotonic() / STEP_MS);
}
