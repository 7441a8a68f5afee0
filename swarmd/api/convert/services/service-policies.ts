import type * as Api from '../../../../common/api/workloads/service-policies.ts';
import {
  comparisonToApi,
  demandToApi,
} from '../../../../common/workloads/policies/figures-to-api.ts';
import {
  CanaryPolicy,
  type CanaryStatus,
  CanaryStatus_Phase as Phase,
} from '../../../../proto/gen/swarm/canary.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
import { rfc3339 } from '../../http/time.ts';
import { optional, timeToApi } from '../common.ts';

const PHASES: Partial<Record<Phase, Api.CanaryPhase>> = {
  [Phase.MEASURING]: 'measuring',
  [Phase.AWAITING_PROMOTION]: 'awaiting_promotion',
  [Phase.PROMOTED]: 'promoted',
  [Phase.FAILED]: 'failed',
  [Phase.CANCELLED]: 'cancelled',
  [Phase.SKIPPED]: 'skipped',
};

export function canaryStatusToApi(status: CanaryStatus): Api.CanaryStatus {
  const { policy = CanaryPolicy.create(), startedAt, stepStartedAt, endedAt } = status;
  return {
    ID: status.id,
    Phase: PHASES[status.phase] ?? 'starting',
    Step: status.step,
    Share: status.share,
    Steps: policy.steps,
    IntervalMs: policy.intervalMs,
    Manual: policy.isManual,
    Header: policy.header,
    ...timeToApi('StartedAt', startedAt),
    ...timeToApi('StepStartedAt', stepStartedAt),
    ...timeToApi('EndedAt', endedAt),
    Results: status.results.map(comparisonToApi),
    Message: status.message,
    ...optional('Waiting', status.isWaiting),
  };
}

export function autoscaleStatusToApi({
  spec,
  autoscaleStatus,
}: Service): Api.AutoscaleStatus | undefined {
  if (!spec?.autoscale) return undefined;
  const { decisions = [], limit } = autoscaleStatus ?? {};
  return {
    Min: spec.autoscale.min,
    Max: spec.autoscale.max,
    Decisions: decisions.map(({ at, from, to, reason, demands }) => ({
      At: rfc3339(at),
      From: from,
      To: to,
      Reason: reason,
      Demands: demands.map(demandToApi),
    })),
    ...optional(
      'Limit',
      limit && { Cause: limit.cause, Message: limit.message, Since: rfc3339(limit.since) },
    ),
  };
}
