import { RELEASES_FEATURE_LEVEL } from '../../../common/api/workloads/releases.ts';
import { isIngressPort, mayConflict } from '../../../common/edge/published-ports.ts';
import { ROUTES_LABEL } from '../../../common/edge/routes/route.ts';
import { hasSchedule } from '../../../common/formats/cron/labels.ts';
import { AUTOSCALE_LABEL, CANARY_LABEL } from '../../../common/workloads/policies/labels.ts';
import { type Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { Candidate_Check as Check } from '../../../proto/gen/swarm/releases.ts';
import { LiteralLabels, ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import {
  StackEntry_Action as Action,
  StackChange,
  type StackEntry,
} from '../../../proto/gen/swarm/stacks.ts';
import { preStartName, preStartRun } from '../../admission/stack/pre-start.ts';
import { byId, byName, isSameSpec, mergedSpec } from '../../admission/stack/specs.ts';
import { healthOf } from '../../model/health/convergence.ts';
import { supportsLevel } from '../../model/nodes/cluster-level.ts';
import { isRejected, isUpdatePaused, openCandidate } from '../../model/releases/facts.ts';
import { recordOf } from '../../model/releases/record.ts';
import { claimsOf, isWaiting } from '../../model/routes/handovers.ts';
import { isSameMessage } from '../../model/same-message.ts';
import { isDirty, withForcedUpdate } from '../../model/services/dirty.ts';
import { hasOutdatedRun } from '../../model/services/jobs.ts';
import { isJob } from '../../model/specs/modes.ts';
import { withCredentialsOf, withoutCredentials } from '../../model/specs/sidecars.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { serviceOf } from '../../model/specs/stack-content.ts';
import { isRunnable } from '../../model/tasks/tasks.ts';
import {
  policyMounts,
  withoutPolicies,
  writersMounts,
} from '../../model/volumes/copies/declared-policies.ts';
import type { ReadTx } from '../../store/types.ts';
import { findOwned } from '../ownership.ts';
import type { PlanContext } from '../plan-context.ts';

export interface ServicePlan {
  readonly entry: StackEntry;
  readonly changes: readonly StackChange[];
  readonly restarts: boolean;
}

/** What makes the service equal to `wanted`. `mustRestart`: a dependency with `restarts` is restarted. */
export function planService(
  context: PlanContext,
  wanted: StackEntry,
  mustRestart: boolean,
): ServicePlan {
  const { tx, stack, isRollback } = context;
  const name = nameOf(wanted.service?.spec);
  const current = findOwned(tx, stack, 'service', name);
  const passed = current?.stackStamp?.preStartHash ?? '';
  const runsPreStart = !isRollback && wanted.preStartHash !== '' && wanted.preStartHash !== passed;
  const { action, change } = current
    ? planExisting(context, wanted, current, mustRestart)
    : { action: Action.WRITE, change: creationOf(wanted.service?.spec) };
  const isStampStale =
    wanted.preStartHash !== passed ||
    (current?.stackStamp !== undefined &&
      !isSameMessage(
        LiteralLabels,
        wanted.service?.literalLabels,
        current.stackStamp.literalLabels,
      ));
  const entry = {
    ...wanted,
    action: action === Action.NONE && isStampStale ? Action.WRITE : action,
    runsPreStart,
    followsBarrier:
      (!isRollback &&
        current &&
        recordOf(current).barrier &&
        supportsLevel(tx, RELEASES_FEATURE_LEVEL)) ||
      undefined,
    ...(current && change?.action === 'replace' && replacing(wanted, current)),
  };
  const steps = runsPreStart ? (wanted.service?.preStart ?? []) : [];
  const runs = steps.flatMap((_, step) => {
    findOwned(tx, stack, 'service', preStartName(name, step));
    const hasRun = preStartRun(tx, entry, step)?.outcome.state === 'succeeded';
    return hasRun ? [] : [changeOf('pre-start', preStartName(name, step), 'run')];
  });
  const routes = wanted.admission?.takenRoutes ?? [];
  const taken = routes.length > 0 ? { taken: { routes } } : {};
  return {
    entry,
    changes: change ? [...runs, { ...change, ...taken }] : runs,
    restarts: change?.restarts ?? false,
  };
}

/** The other services that publish a port that `spec` wants. */
export function portHolders(tx: ReadTx, spec: ServiceSpec | undefined): Service[] {
  const holders = (spec?.endpoint?.ports ?? [])
    .filter(({ publishedPort }) => publishedPort !== 0)
    .flatMap((wanted) => {
      const { protocol, publishedPort: port } = wanted;
      return tx
        .find('service', { publishedPort: { protocol, port } })
        .filter(
          (other) =>
            nameOf(other.spec) !== nameOf(spec) &&
            other.endpoint?.ports.some(
              (held) =>
                held.publishedPort === port &&
                held.protocol === protocol &&
                (isIngressPort(held) || isIngressPort(wanted)) &&
                mayConflict(held, wanted),
            ),
        );
    });
  return [...new Set(holders)];
}

export function changeOf(kind: string, name: string, action: string): StackChange {
  return StackChange.fromPartial({ kind, name, action });
}

/** A stored plan omits the spec of a new service, for its size, except for routes and policies. */
function creationOf(spec: ServiceSpec | undefined): StackChange {
  const change = changeOf('service', nameOf(spec), 'create');
  const mounts = [
    ...new Set([...policyMounts(spec).map(({ mount }) => mount), ...writersMounts(spec)]),
  ];
  const labels = Object.entries(spec?.annotations?.labels ?? {}).filter(([key]) =>
    [ROUTES_LABEL, CANARY_LABEL, AUTOSCALE_LABEL].includes(key),
  );
  if (labels.length + mounts.length === 0) return change;
  const task = { runtime: { $case: 'container', container: { mounts } } } as const;
  const before = withoutPolicies(ServiceSpec.fromPartial({ annotations: {}, task }));
  const after = ServiceSpec.fromPartial({
    annotations: { labels: Object.fromEntries(labels) },
    task,
  });
  return { ...change, before, after };
}

/** Records the replicas and credentials that an update would keep, since `current` is gone by the write. */
function replacing(
  entry: StackEntry,
  current: Service,
): Pick<StackEntry, 'service' | 'replacedIds'> {
  const service = serviceOf(entry);
  const merged = mergedSpec(service, current.spec);
  const spec = withCredentialsOf({ ...merged, task: service.spec?.task }, merged);
  return {
    service: { ...service, spec },
    replacedIds: [...new Set([...entry.replacedIds, current.id])],
  };
}

/** A deploy starts a stopped service, and a rollback does not. */
function planExisting(
  context: PlanContext,
  wanted: StackEntry,
  current: Service,
  mustRestart: boolean,
): { action: Action; change?: StackChange } {
  if (!current.stopped || context.isRollback || wanted.service?.isOnDemand)
    return planUpdate(context, wanted, current, mustRestart);
  const { action, change } = planUpdate(
    context,
    wanted,
    { ...current, stopped: undefined },
    mustRestart,
  );
  return {
    action: Math.max(action, Action.WRITE),
    change: { ...(change ?? changeOf('service', nameOf(current.spec), 'update')), starts: true },
  };
}

function planUpdate(
  context: PlanContext,
  { service, replacedIds }: StackEntry,
  current: Service,
  mustRestart: boolean,
): { action: Action; change?: StackChange } {
  const { tx, now, isRollback } = context;
  const before = byName(tx, current.spec as ServiceSpec);
  const merged = service ? mergedSpec(service, before) : before;
  const change = (action: string, after: ServiceSpec, restarts: boolean) => ({
    ...changeOf('service', nameOf(before), action),
    before: withoutCredentials(before),
    after: withoutCredentials(after),
    restarts,
  });
  const losesSchedule = current.cronStatus && !hasSchedule(merged.annotations?.labels);
  if (
    merged.mode?.$case !== before.mode?.$case ||
    losesSchedule ||
    replacedIds.includes(current.id)
  ) {
    return { action: Action.WRITE, change: change('replace', merged, true) };
  }
  const { isExhausted = false, state } = healthOf(tx, current, { now, sinceIndex: 0 });
  if (isJob(current)) {
    // Any update runs a job again, so new credentials alone are no reason for one.
    const isChanged = !isSameSpec(withoutCredentials(before), withoutCredentials(merged));
    const mayRun = !isRollback && !current.cronStatus;
    const isDue = state === 'failed' || mustRestart || hasOutdatedRun(tx, current);
    if (!isChanged && !(mayRun && isDue)) return { action: Action.NONE };
    const isSameJob = isSameSpec(
      withoutPolicies(withoutCredentials(before)),
      withoutPolicies(withoutCredentials(merged)),
    );
    const runs = mayRun && (!isSameJob || isDue);
    return {
      action: runs ? Action.RESTART : Action.WRITE,
      change: change('update', merged, runs),
    };
  }
  const isReplacing = replacesTasks(tx, current, merged);
  const isSameTask = isSameSpec(
    withoutPolicies({ ...before, task: merged.task }),
    withoutPolicies(before),
  );
  if ((mustRestart && (isSameTask || !isReplacing)) || (isExhausted && isSameTask)) {
    return { action: Action.RESTART, change: change('update', withForcedUpdate(merged), true) };
  }
  // The deploy adopts a canary of the same spec, so that it fails if the canary does.
  const resumes =
    isRejected(current) ||
    changesCheck(context, current) ||
    ((isUpdatePaused(current) || openCandidate(current)) && state !== 'ready');
  if (isSameSpec(before, merged) && !resumes) return { action: Action.NONE };
  return { action: Action.WRITE, change: change('update', merged, isReplacing) };
}

/** A write of the same spec would skip an open response check, or retry a failed handover. */
export function changesCheck(
  { isRollback, skipsResponseCheck }: Pick<PlanContext, 'isRollback' | 'skipsResponseCheck'>,
  service: Service,
): boolean {
  const probed = claimsOf(service).filter((claim) => isWaiting(claim) && !claim.skipsProbe);
  if (skipsResponseCheck) return probed.length > 0 || openCandidate(service)?.check === Check.JUDGE;
  return (
    !isRollback && probed.some(({ hasStandIn, handoverFailure }) => hasStandIn && handoverFailure)
  );
}

/** The orchestrator's verdict on the current tasks; for a service without any, on one that it would have. */
export function replacesTasks(tx: ReadTx, current: Service, spec: ServiceSpec): boolean {
  const updated = { ...current, spec: byId(tx, spec), specVersion: undefined };
  const tasks = tx.find('task', { serviceId: current.id }).filter(isRunnable);
  const unplaced = {
    ...Task.fromPartial({}),
    spec: current.spec?.task,
    endpoint: current.endpoint,
  };
  return (tasks.length > 0 ? tasks : [unplaced]).some((task) =>
    isDirty(updated, task, tx.get('node', task.nodeId)),
  );
}
