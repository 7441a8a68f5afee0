// The steps that derive a service's versions, statuses and claims from its admitted spec.

import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { Task } from '../../../proto/gen/swarm/objects.ts';
import { UpdateStatus_UpdateState as UpdateState } from '../../../proto/gen/swarm/types.ts';
import { withOwner } from '../../admission/owner.ts';
import { withWaitingClaims } from '../../admission/routes/handovers.ts';
import { type ServiceWrite, takingOf } from '../../admission/service/admit.ts';
import { withRouteChanges } from '../../admission/service/route-rollback.ts';
import type { WriteContext } from '../../admission/write.ts';
import { withRouteClaims } from '../../model/routes/claims.ts';
import { newResponseCheck } from '../../model/routes/response-check.ts';
import { isSleeping, withCurrentScaleStatus } from '../../model/services/autoscale.ts';
import { hasStableVersion } from '../../model/services/canary.ts';
import { changesTasks, isDirty, withForcedUpdate } from '../../model/services/dirty.ts';
import { nextIteration } from '../../model/services/jobs.ts';
import { failedByResponses, lastGoodVersion, withPrevious } from '../../model/serving-version.ts';
import { isJob, replicasOf } from '../../model/specs/modes.ts';
import { byAge, isRunnable } from '../../model/tasks/tasks.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { withCanary } from '../canary/spec-writes.ts';
import { newUpdateStatus } from '../canary/transitions.ts';
import { withCronStatus, withDayRule } from '../cron/operations.ts';
import { withTargetCheck } from '../response-checks/spec-write.ts';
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
  // First: later steps read the new versions, and an update's `updateStatus` is cleared here.
  withVersions,
  // The new spec is no restart. This step reads no earlier result.
  (service) => (service.isRestart ? { ...service, isRestart: undefined } : service),

  // Three steps can start an update, and the first to set `updateStatus` wins. A canary comes first,
  // since it also decides which version is `previousSpec`.
  (service, { context, tx, stored, write, now }) =>
    stored ? withCanary({ tx, stored, write, now, random: context.random }, service) : service,
  (service, { tx, stored, now }) => (stored ? withWakingUpdate(tx, stored, service, now) : service),
  // A target check is last of the three: it is for an update that replaces no task.
  (service, { tx, stored, write, now }) =>
    stored && !write.isStackRollback ? withTargetCheck(tx, stored, service, now) : service,

  // The autoscaler's status and the owner read no earlier result.
  (service, { stored }) => withCurrentScaleStatus(service, stored),
  (service, { context, tx }) => withOwner(tx, 'service', service, context.origin),

  // A cron job overrides the `jobStatus` and `updateStatus` from above, so that a write starts no run.
  (service, { tx, stored, now }) => withCronStatus(tx, stored, service, now),
  // The day rule is stored in that `cronStatus`.
  (service, { tx, stored, write }) =>
    write.source === 'rollback' || write.isStackRollback
      ? service
      : withDayRule(tx, stored, service),

  // DNS names stay restricted while the final `previousSpec` has them.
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

function withVersions(service: Service, { tx, stored, write, now }: Change): Service {
  if (!stored) return created(service, now);
  if (write.source === 'rollback') return rolledBack(tx, service, now);
  return afterFailedUpdate(tx, stored, updated(service, now), now);
}

function created(service: Service, now: number): Service {
  const firstRun = { jobIteration: { index: 0 }, lastExecution: new Date(now) };
  return {
    ...service,
    specVersion: { index: 0 },
    jobStatus: isJob(service) ? firstRun : undefined,
  };
}

function updated(service: Service, now: number): Service {
  return {
    ...service,
    specVersion: service.meta?.version,
    previousSpecVersion: service.specVersion,
    updateStatus: undefined,
    jobStatus: isJob(service) ? nextIteration(service, now) : undefined,
  };
}

function rolledBack(tx: ReadTx, service: Service, now: number): Service {
  const message = 'manually requested rollback';
  return {
    ...service,
    specVersion: service.previousSpecVersion,
    previousSpecVersion: service.specVersion,
    updateStatus: newUpdateStatus(tx, service, now, UpdateState.ROLLBACK_STARTED, message),
  };
}

/** A write must not make a failed release the target of a rollback, or let it pass by changing nothing. */
function afterFailedUpdate(tx: ReadTx, stored: Service, written: Service, now: number): Service {
  // A canary keeps its stable version itself.
  if (hasStableVersion(stored)) return written;
  const good = lastGoodVersion(tx, stored, now);
  const isSameRelease = !changesTasks(stored.spec, written.spec);
  const spec =
    good.spec && isSameRelease ? withRouteChanges(good.spec, stored.spec, written.spec) : good.spec;
  const service =
    good === stored
      ? written
      : withPrevious(written, { ...good, spec }, replicasOf(stored.spec) ?? 0);
  if (!service.spec || !failedByResponses(tx, stored) || !newResponseCheck(service)) return service;
  if (!isSameRelease) return service;
  const replacesTasks = tx
    .find('task', { serviceId: stored.id })
    .some((task) => isRunnable(task) && isDirty(service, task, undefined));
  return replacesTasks ? service : { ...service, spec: withForcedUpdate(service.spec) };
}

/**
 * A sleeping service has no task to replace, so the orchestrator would start no update, and a bad
 * release would escape its failure action. Nor has a stopped one, whose routes its start must check.
 */
export function withWakingUpdate(
  tx: ReadTx,
  stored: Service,
  service: Service,
  now: number,
): Service {
  const starts = stored.stopped && !service.stopped && newResponseCheck(service);
  if (!(isSleeping(stored) || starts) || service.updateStatus) return service;
  const last = tx
    .find('task', { serviceId: stored.id })
    .filter(({ wasStopped }) => wasStopped)
    .sort(byAge)
    .at(-1);
  const asleep = { ...Task.fromPartial({}), spec: stored.spec?.task, endpoint: stored.endpoint };
  const old = starts ? last : asleep;
  if (!old || !isDirty(service, old, undefined)) return service;
  return { ...service, updateStatus: newUpdateStatus(tx, stored, now) };
}
