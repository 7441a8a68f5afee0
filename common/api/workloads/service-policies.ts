// Canaries and autoscaling in the Engine API. None of this is Docker's.

export type CanaryPhase =
  | 'starting'
  | 'measuring'
  | 'awaiting_promotion'
  | 'promoted'
  | 'failed'
  | 'cancelled'
  | 'skipped';

/** `passed_by_health`: there were too few requests to measure. */
export type CanaryVerdict = 'pending' | 'passed' | 'passed_by_health' | 'failed';

/** The latest canary of a service, also after its end. */
export interface CanaryStatus {
  readonly ID: string;
  readonly Phase: CanaryPhase;
  /** An index of `Steps`. */
  readonly Step: number;
  /** The percentage of requests that the new version gets now. */
  readonly Share: number;
  readonly Steps: readonly number[];
  readonly IntervalMs: number;
  readonly Manual: boolean;
  readonly Header: string;
  readonly StartedAt?: string;
  readonly StepStartedAt?: string;
  readonly EndedAt?: string;
  /** One for each judged step. */
  readonly Results: readonly CanaryComparison[];
  readonly Message: string;
  /** `Message` says what holds the step up. */
  readonly Waiting?: boolean;
}

export interface CanaryComparison {
  readonly Share: number;
  readonly DurationMs: number;
  readonly Stable: VersionFigures;
  readonly Canary: VersionFigures;
  readonly Verdict: CanaryVerdict;
  readonly Reason: string;
}

export interface VersionFigures {
  readonly Tasks: number;
  readonly Restarts: number;
  readonly Requests: number;
  readonly Errors: number;
  readonly MedianMs: number;
  readonly P95Ms: number;
}

/** Present while the service has an autoscale policy. */
export interface AutoscaleStatus {
  readonly Min: number;
  readonly Max: number;
  /** The latest, oldest first. */
  readonly Decisions: readonly ScaleDecision[];
  /** Why the service has fewer replicas than its load demands. */
  readonly Limit?: { readonly Cause: string; readonly Message: string; readonly Since: string };
}

export interface ScaleDecision {
  readonly At: string;
  readonly From: number;
  readonly To: number;
  readonly Reason: string;
  readonly Demands: readonly Demand[];
}

/** `Value` and `Target` are per replica. */
export interface Demand {
  readonly Metric: string;
  readonly Value: number;
  readonly Target: number;
  readonly Replicas: number;
}

export function isCanaryActive({ Phase }: CanaryStatus): boolean {
  return Phase === 'starting' || Phase === 'measuring' || Phase === 'awaiting_promotion';
}
