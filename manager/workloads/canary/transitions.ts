// What the verdict on a step does to its canary.

import { formatComparison } from '../../../common/workloads/policies/figures.ts';
import { comparisonToApi } from '../../../common/workloads/policies/figures-to-api.ts';
import {
  type CanaryComparison,
  CanaryStatus_Phase as CanaryPhase,
  type CanaryStatus,
} from '../../../proto/gen/swarm/canary.ts';
import { stepName } from '../../model/releases/advance.ts';
import type { ServiceEvent } from '../releases/apply.ts';
import { atStep, ended } from '../releases/canary.ts';

export const AWAITING_PROMOTION = 'waiting for promotion or rollback';

/** Rolls back whatever the failure action. If that is refused, the stable version keeps its tasks. */
export function failed(
  canary: CanaryStatus,
  result: CanaryComparison,
  now: number,
): ServiceEvent[] {
  const figures = formatComparison(comparisonToApi(result));
  const text = `canary failed in ${stepName(canary)}: ${result.reason} (${figures})`;
  return [
    { kind: 'fail', failure: { text }, mustRollBack: true },
    ended({ ...canary, results: [...canary.results, result] }, CanaryPhase.FAILED, text, now),
  ];
}

/** Goes on to the next step, to the wait for a manual promotion, or to the promotion. */
export function passed(
  active: CanaryStatus,
  result: CanaryComparison,
  now: number,
): ServiceEvent[] {
  // A step is repeated after a stop, and keeps only its latest result.
  const canary = { ...active, results: [...active.results.slice(0, active.step), result] };
  if (canary.step + 1 < (canary.policy?.steps.length ?? 0))
    return [{ kind: 'canary', status: atStep(canary, canary.step + 1, now) }];
  if (!canary.policy?.isManual)
    return [ended(canary, CanaryPhase.PROMOTED, `canary promoted: ${result.reason}`, now)];
  const status = { ...canary, phase: CanaryPhase.AWAITING_PROMOTION, message: AWAITING_PROMOTION };
  return [{ kind: 'canary', status }];
}
