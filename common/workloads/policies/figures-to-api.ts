// Shared by the API and by the managers, which format figures for their messages.
import type { Demand } from '../../../proto/gen/swarm/autoscale.ts';
import {
  type CanaryComparison,
  CanaryComparison_Verdict as Verdict,
  VersionFigures,
} from '../../../proto/gen/swarm/canary.ts';
import type * as Api from '../../api/workloads/service-policies.ts';

const VERDICTS: Partial<Record<Verdict, Api.CanaryVerdict>> = {
  [Verdict.PASSED]: 'passed',
  [Verdict.PASSED_BY_HEALTH]: 'passed_by_health',
  [Verdict.FAILED]: 'failed',
};

export function comparisonToApi(comparison: CanaryComparison): Api.CanaryComparison {
  return {
    Share: comparison.share,
    DurationMs: comparison.durationMs,
    Stable: figuresToApi(comparison.stable),
    Canary: figuresToApi(comparison.canary),
    Verdict: VERDICTS[comparison.verdict] ?? 'pending',
    Reason: comparison.reason,
  };
}

export function demandToApi({ metric, value, target, replicas }: Demand): Api.Demand {
  return { Metric: metric, Value: value, Target: target, Replicas: replicas };
}

function figuresToApi(figures: VersionFigures = VersionFigures.create()): Api.VersionFigures {
  return {
    Tasks: figures.tasks,
    Restarts: figures.restarts,
    Requests: figures.requests,
    Errors: figures.errors,
    MedianMs: figures.medianMs,
    P95Ms: figures.p95Ms,
  };
}
