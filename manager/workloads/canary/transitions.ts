// The changes of a service as its canary advances and ends.

import { formatComparison } from '../../../common/workloads/policies/figures.ts';
import { comparisonToApi } from '../../../common/workloads/policies/figures-to-api.ts';
import {
  type CanaryComparison,
  type CanaryStatus,
  CanaryStatus_Phase as Phase,
} from '../../../proto/gen/swarm/canary.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import {
  UpdateStatus_UpdateState as UpdateState,
  type UpdateStatus,
} from '../../../proto/gen/swarm/types.ts';
import { automaticRollbackSpec } from '../../admission/service/route-rollback.ts';
import { automaticRollbackRefusal } from '../../admission/service/stack-limits.ts';
import { withRouteClaims } from '../../model/routes/claims.ts';
import { withCurrentScaleStatus } from '../../model/services/autoscale.ts';
import { activeCanary, stableVersionOf, stepShare } from '../../model/services/canary.ts';
import { nextLogicalTime } from '../../model/tasks/logical-time.ts';
import type { ReadTx } from '../../store/types.ts';

export const STARTING = 'waiting for the new tasks to be ready';
export const AWAITING_PROMOTION = 'waiting for promotion or rollback';

/** The orchestrator then clears the marks, and the rolling update replaces the other tasks. */
export function promoted(tx: ReadTx, service: Service, message: string, now: number): Service {
  return {
    ...ended(service, Phase.PROMOTED, message, now),
    // Restarts that the canary has tolerated must not count against the rolling update.
    updateStatus: {
      ...newUpdateStatus(tx, service, now),
      startedAt: service.canaryStatus?.startedAt,
    },
  };
}

export function ended(service: Service, phase: Phase, message: string, now: number): Service {
  const canary = activeCanary(service);
  const share = phase === Phase.PROMOTED ? 100 : 0;
  return {
    ...service,
    stableEndpoint: undefined,
    canaryStatus: canary
      ? { ...canary, phase, share, message, isWaiting: undefined, endedAt: new Date(now) }
      : service.canaryStatus,
  };
}

/** The status of an update or a rollback that starts at `now`. */
export function newUpdateStatus(
  tx: ReadTx,
  service: Service,
  now: number,
  state = UpdateState.UPDATING,
  message = 'update in progress',
): UpdateStatus {
  const logicalTime = nextLogicalTime(service, tx.find('task', { serviceId: service.id }), now);
  return { state, message, startedAt: new Date(now), logicalTime };
}

/** Rolls back whatever the failure action. If that is refused, the stable version keeps its tasks. */
export function failed(
  tx: ReadTx,
  service: Service,
  result: CanaryComparison,
  now: number,
): Service {
  const canary = activeCanary(service);
  const stable = stableVersionOf(service);
  if (!canary || !stable.spec) return service;
  const figures = formatComparison(comparisonToApi(result));
  const message = `canary failed in ${stepName(canary)}: ${result.reason} (${figures})`;
  const canaryStatus = { ...canary, results: [...canary.results, result] };
  const judged = ended({ ...service, canaryStatus }, Phase.FAILED, message, now);
  const spec = automaticRollbackSpec(tx, service, stable.spec);
  const refusal = automaticRollbackRefusal(tx, service, spec);
  if (refusal) {
    const updateStatus = {
      ...service.updateStatus,
      state: UpdateState.PAUSED,
      message: `update paused: ${message}; the previous spec is refused: ${refusal.message}`,
      rollbackObstacle: `the previous spec is refused: ${refusal.message}`,
    };
    return { ...service, canaryStatus: judged.canaryStatus, updateStatus };
  }
  const updateStatus = newUpdateStatus(
    tx,
    service,
    now,
    UpdateState.ROLLBACK_STARTED,
    `update rolled back: ${message}`,
  );
  const restored = {
    ...judged,
    spec,
    specVersion: stable.specVersion,
    endpoint: stable.endpoint,
    previousSpec: undefined,
    previousSpecVersion: undefined,
    updateStatus,
  };
  return withRouteClaims(tx, withCurrentScaleStatus(restored, service), updateStatus.startedAt);
}

/** Goes on to the next step, to the wait for a manual promotion, or to the promotion. */
export function passed(
  tx: ReadTx,
  service: Service,
  result: CanaryComparison,
  now: number,
): Service {
  const active = activeCanary(service);
  if (!active?.policy) return service;
  // A step is repeated after a stop, and keeps only its latest result.
  const canary = { ...active, results: [...active.results.slice(0, active.step), result] };
  if (canary.step + 1 < active.policy.steps.length)
    return withProgress(service, atStep(canary, canary.step + 1, now));
  if (active.policy.isManual) {
    const phase = Phase.AWAITING_PROMOTION;
    return withProgress(service, { ...canary, phase, message: AWAITING_PROMOTION });
  }
  const message = `canary promoted: ${result.reason}`;
  return promoted(tx, { ...service, canaryStatus: canary }, message, now);
}

/** The share stays until the step's tasks are ready. */
export function atStep(canary: CanaryStatus, step: number, now: number): CanaryStatus {
  const stepStartedAt = new Date(now);
  return {
    ...canary,
    step,
    phase: Phase.STARTING,
    stepStartedAt,
    message: STARTING,
    isWaiting: true,
  };
}

/** Docker's clients show only the update's message. */
export function withProgress(service: Service, canaryStatus: CanaryStatus): Service {
  const message = `canary ${stepName(canaryStatus)}: ${canaryStatus.message}`;
  const updateStatus = { ...service.updateStatus, state: UpdateState.UPDATING, message };
  return { ...service, canaryStatus, updateStatus };
}

function stepName(canary: CanaryStatus): string {
  return `step ${canary.step + 1} of ${canary.policy?.steps.length} (${stepShare(canary)}%)`;
}
