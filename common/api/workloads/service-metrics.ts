import type { CanaryComparison, Demand } from './service-policies.ts';

/** `GET /services/{id}/metrics`: what the leader holds in memory. Not of Docker's API. */
export interface ServiceMetrics {
  readonly ID: string;
  /** The running step of a canary. */
  readonly Comparison?: CanaryComparison | undefined;
  /** The autoscaler's latest evaluation. */
  readonly Demands: readonly Demand[];
  /** Absent with `?series=0`, and for a service that is not sampled. */
  readonly Series?: MetricSeries | undefined;
}

export interface MetricSeries {
  /** The beginning of the first step. */
  readonly Start: string;
  readonly StepMs: number;
  /** All tasks but those of a running canary. */
  readonly Stable: VersionSeries;
  /** Absent if no canary ran in this time. */
  readonly Canary?: VersionSeries | undefined;
  readonly Releases: readonly ReleaseMark[];
}

/** One value per step, oldest first; null if it is unknown. */
export type Values = readonly (number | null)[];

export interface VersionSeries {
  /** Per second, like `Errors`. */
  readonly Requests: Values;
  readonly Errors: Values;
  readonly MedianMs: Values;
  readonly P95Ms: Values;
  /** Of all tasks together. */
  readonly CPUCores: Values;
  /** Running tasks at the end of the step. */
  readonly Replicas: Values;
}

export interface ReleaseMark {
  readonly At: string;
  /** `update`, `promotion` or `rollback`. */
  readonly Kind: string;
  readonly Image: string;
}
