// The steps that derive a service's versions, statuses and claims from its admitted spec.

import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { withOwner } from '../../admission/owner.ts';
import { withWaitingClaims } from '../../admission/routes/handovers.ts';
import { isRollback, type ServiceWrite, takingOf } from '../../admission/service/admit.ts';
import type { WriteContext } from '../../admission/write.ts';
import { withRouteClaims } from '../../model/routes/claims.ts';
import { withCurrentScaleStatus } from '../../model/services/autoscale.ts';
import { isNewRelease } from '../../model/services/dirty.ts';
import { nextIteration } from '../../model/services/jobs.ts';
import { isJob } from '../../model/specs/modes.ts';
import type { WriteTx } from '../../store/types.ts';
import { withCronStatus, withDayRule } from '../cron/operations.ts';
import { withWrite } from '../releases/write.ts';
import { withDeployerNames } from './deployer-names.ts';

interface Change {
  readonly context: WriteContext;
  /** It has the stored service until all steps have run. */
  readonly tx: WriteTx;
  readonly stored: Service | undefined;
  readonly write: ServiceWrite;
  readonly now: number;
}

type Step = (service: Service, change: Change) => Service;

/** A step's comment names the earlier results that it reads, which fix its position. */
const STEPS: readonly Step[] = [
  // First: later steps read the new versions and releases.
  withVersions,
  withSupersededStamp,
  // The autoscaler's status and the owner read no earlier result.
  (service, { stored }) => withCurrentScaleStatus(service, stored),
  (service, { context, tx }) => withOwner(tx, 'service', service, context.origin),

  // A cron job overrides the `jobStatus` and the rollout from above, so that a write starts no run.
  (service, { tx, stored, now }) => withCronStatus(tx, stored, service, now),
  // The day rule is stored in that `cronStatus`.
  (service, { tx, stored, write }) =>
    isRollback(write) ? service : withDayRule(tx, stored, service),

  // DNS names stay restricted while a rollback can restore them.
  (service, { tx, stored, write }) => withDeployerNames(tx, stored, service, write.caller?.Stacks),

  // Route claims read the owner, and keep targets for the old versions.
  (service, { tx, now }) => withRouteClaims(tx, service, new Date(now)),
  // Handovers mark those claims.
  (service, { tx, write, now }) => withWaitingClaims(tx, service, takingOf(write), now),
];

export function applyWriteSteps(change: Change, admitted: Service): Service {
  let service = admitted;
  for (const step of STEPS) service = step(service, change);
  return service;
}

function withVersions(service: Service, { context, tx, stored, write, now }: Change): Service {
  if (!stored) {
    const firstRun = { jobIteration: { index: 0 }, lastExecution: new Date(now) };
    return {
      ...service,
      specVersion: { index: 0 },
      jobStatus: isJob(service) ? firstRun : undefined,
    };
  }
  const written = withWrite({ tx, write, now, random: context.random }, stored, service);
  const runsJob = isJob(service) && write.source !== 'rollback';
  return runsJob ? { ...written, jobStatus: nextIteration(service, now) } : written;
}

/** Fails the deploy that waits for a canary which this write replaces. A deploy's own write replaces the stamp. */
function withSupersededStamp(service: Service, { stored, write }: Change): Service {
  const { stackStamp, spec } = service;
  const isReplaced = stored?.stableEndpoint && isNewRelease(stored.spec, spec);
  if (!stackStamp || !isReplaced || write.source === 'rollback') return service;
  return { ...service, stackStamp: { ...stackStamp, isSuperseded: true } };
}
