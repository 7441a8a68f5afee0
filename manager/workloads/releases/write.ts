// What a write of a service's spec means: a setting, a retry, a release, or a return to the accepted one.

import { isDeepStrictEqual } from 'node:util';
import { isRouted } from '../../../common/edge/routed-ports.ts';
import { RESPONSE_TIMEOUT_LABEL } from '../../../common/edge/routes/response-timeout.ts';
import { ROUTES_LABEL } from '../../../common/edge/routes/route.ts';
import { targetKey, targetOf } from '../../../common/edge/routes/target.ts';
import { LISTEN_TIMEOUT_LABEL } from '../../../common/workloads/labels/listen-timeout.ts';
import { comparisonKey } from '../../../common/workloads/spec-diff.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { Candidate_Check as Check } from '../../../proto/gen/swarm/releases.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { mayRestore } from '../../admission/policy/judge.ts';
import { scopeOf } from '../../admission/policy/scope.ts';
import { isRollback, type ServiceWrite } from '../../admission/service/admit.ts';
import { withRouteChanges } from '../../admission/service/route-rollback.ts';
import { isRollbackTarget, type ReleaseEvent } from '../../model/releases/advance.ts';
import { isRejected, isRollingBack, openCandidate } from '../../model/releases/facts.ts';
import { mapFormerSpecs, releasesOf } from '../../model/releases/record.ts';
import { routesOf } from '../../model/routes/hosts.ts';
import { judgesResponses, newResponseCheck } from '../../model/routes/response-check.ts';
import {
  changesRelease,
  changesVersion,
  namesakeOf,
  targetOfTask,
} from '../../model/routes/task-targets.ts';
import { awake, isSleeping } from '../../model/services/autoscale.ts';
import { changesTasks, isOld } from '../../model/services/dirty.ts';
import { currentTask } from '../../model/serving.ts';
import { isJob, replicasOf } from '../../model/specs/modes.ts';
import { serviceChanges } from '../../model/specs/spec-changes.ts';
import { isRunnable } from '../../model/tasks/tasks.ts';
import type { ReadTx } from '../../store/types.ts';
import { advanced } from './apply.ts';
import { cancelledCanary, repeatedCanary, type SpecWrite, withCanary } from './canary.ts';

/** `admitted` has the new spec, and does not have its VIPs and ports yet. */
export function withWrite(change: SpecWrite, stored: Service, admitted: Service): Service {
  const { tx, now } = change;
  const chosen: ReleaseEvent[] = overtakesRollback(change, stored, admitted)
    ? [{ kind: 'accept' }]
    : [];
  const before = advanced(tx, { ...admitted, spec: stored.spec }, now, ...chosen);
  const permitted = hasLostPrivileges(change, before)
    ? advanced(tx, before, now, { kind: 'forget' })
    : before;
  const service = advanced(
    tx,
    permitted,
    now,
    ...eventsOf(change, permitted, admitted.spec as ServiceSpec),
  );
  if (service.stableEndpoint && !changesTasks(stored.spec, service.spec)) return service;
  // The next version inherits the dynamic ports and VIPs of the one that serves.
  const endpoint = service.stableEndpoint ?? stored.stableEndpoint ?? stored.endpoint;
  // A sleeping service wakes in both versions.
  return { ...(service.stableEndpoint ? mapFormerSpecs(service, awake) : service), endpoint };
}

/** The next release must neither be compared with the one that a rollback is leaving, nor return to it. */
function overtakesRollback({ write }: SpecWrite, stored: Service, { spec }: Service): boolean {
  const isRestoring = isRollingBack(stored) || openCandidate(stored)?.check === Check.AWAIT;
  return isRestoring && !isRollback(write) && changesRelease(stored.spec, spec);
}

/** A non-admin's failing write must not bring back privileges that the candidate has revoked. */
function hasLostPrivileges({ tx, write }: SpecWrite, service: Service): boolean {
  const { candidate, accepted, barrier, stableEndpoint } = releasesOf(service);
  if (!write.caller || !candidate || stableEndpoint || isRollback(write)) return false;
  const scope = scopeOf(tx, write.caller);
  return [accepted, barrier?.release].some((one) => !mayRestore(scope, service.spec, one?.spec));
}

function eventsOf(change: SpecWrite, stored: Service, spec: ServiceSpec): ReleaseEvent[] {
  const { tx, write } = change;
  const { accepted, candidate, stableEndpoint } = releasesOf(stored);
  const written = { spec, version: write.version ?? stored.meta?.version };
  const service = { ...stored, spec, specVersion: undefined };
  const check = checkOf(change, service, accepted.spec ?? stored.spec);
  const isManual = write.source === 'rollback';
  const isRetry = !isManual && retries(write, stored.spec, spec);
  const begin = (isDue: boolean): ReleaseEvent[] =>
    isManual || (isDue && !stored.stopped && replicasOf(spec) !== 0)
      ? [{ kind: 'begin', isRollback: isManual }]
      : [];
  const isSame = stableEndpoint
    ? !changesVersion(stored.spec, spec) && !(isRetry && isRejected(stored))
    : !changesRelease(stored.spec, spec) || (!candidate && keepsTasks(tx, stored, service));

  const isReturn = isManual && !isRollbackTarget(candidate);
  if (candidate && (isReturn || (!isSame && !changesRelease(accepted.spec, spec)))) {
    const returned = { kind: 'return', written, isRollback: isManual } as const;
    return [returned, ...begin(false), ...cancelledCanary(change, stored)];
  }
  if (isSame && (spec.canary || !stableEndpoint)) {
    const kept = candidate && accepted.spec && withSettings(accepted.spec, stored.spec, spec);
    return [
      { kind: 'setting', written, accepted: kept },
      ...(isRetry ? [{ kind: 'retry', check } as const] : []),
      // Tasks that stay are checked in place, and no client may take them for the result.
      ...begin(isRetry && isRejected(stored)),
      ...repeatedCanary(change, stored, spec),
    ];
  }
  const release = { kind: 'release', written, check } as const;
  if (isJob(stored)) return [release, { kind: 'accept' }, ...begin(false)];
  const holdsTargets = check === Check.JUDGE && retargets(tx, stored, service);
  const isInPlace = currentTask(tx, service) !== undefined;
  return withCanary(change, stored, release, [
    { ...release, holdsTargets },
    ...begin(isInPlace || holdsTargets),
  ]);
}

function checkOf({ tx, write }: SpecWrite, service: Service, old: ServiceSpec | undefined): Check {
  const isPossible = newResponseCheck(service) && isRouted(old?.endpoint) && judgesResponses(tx);
  if (!isPossible || write.skipsResponseCheck) return Check.NONE;
  return isRollback(write) ? Check.AWAIT : Check.JUDGE;
}

/** A deploy asks for its release. So does an update that changes at most the login, or how a release is checked. */
function retries(write: ServiceWrite, from: ServiceSpec | undefined, to: ServiceSpec): boolean {
  const terms = (spec: ServiceSpec | undefined) => [
    spec?.annotations?.labels[LISTEN_TIMEOUT_LABEL],
    spec?.annotations?.labels[RESPONSE_TIMEOUT_LABEL],
    routesOf(spec).flatMap(({ checkPath }) => checkPath ?? []),
  ];
  if (write.source === 'stack' || write.skipsResponseCheck) return true;
  return serviceChanges(from, to) === '' || !isDeepStrictEqual(terms(from), terms(to));
}

/** Constraints that all tasks meet are a setting. */
function keepsTasks(tx: ReadTx, stored: Service, service: Service): boolean {
  const tasks = tx.find('task', { serviceId: stored.id }).filter(isRunnable);
  if (tasks.length === 0 || !changesTasks(stored.spec, service.spec)) return false;
  const isRetargeted = changesRelease(
    stored.spec,
    service.spec && { ...service.spec, task: stored.spec?.task },
  );
  return !isRetargeted && !tasks.some((task) => isOld(tx, service, task));
}

/** Whether tasks that stay get another target. The first task of a sleeping service stands for those that it had. */
function retargets(tx: ReadTx, stored: Service, service: Service): boolean {
  const wakes = isSleeping(stored) && !changesTasks(stored.spec, service.spec);
  const task = currentTask(tx, service) ?? (wakes ? stored : undefined);
  return routesOf(service.spec).some((route) => {
    const before = route.port > 0 && namesakeOf(route, routesOf(stored.spec));
    const target = task && before && targetOfTask({ route: before, service: stored }, task);
    return target && targetKey(target) !== targetKey(targetOf(route));
  });
}

/** Applies a setting to the accepted release too, so that it outlasts the candidate. */
function withSettings(
  accepted: ServiceSpec,
  from: ServiceSpec | undefined,
  to: ServiceSpec,
): ServiceSpec {
  const labels = new Map(Object.entries(accepted.annotations?.labels ?? {}));
  const [before = {}, after = {}] = [from?.annotations?.labels, to.annotations?.labels];
  for (const key of Object.keys({ ...before, ...after })) {
    if (key === ROUTES_LABEL || before[key] === after[key]) continue;
    if (after[key] === undefined) labels.delete(key);
    else labels.set(key, after[key]);
  }
  let spec = {
    ...accepted,
    annotations: to.annotations && { ...to.annotations, labels: Object.fromEntries(labels) },
  };
  for (const key of ['mode', 'update', 'rollback', 'canary', 'autoscale'] as const)
    if (comparisonKey(from?.[key]) !== comparisonKey(to[key])) spec = { ...spec, [key]: to[key] };
  return withRouteChanges(spec, from, to);
}
