// The writes of a rollout. A request rehearses them in a draft; the leader's loop commits them.

import { newId } from '../../common/base/ids.ts';
import type { Service, StackStamp } from '../../proto/gen/swarm/objects.ts';
import { Candidate_Check as Check } from '../../proto/gen/swarm/releases.ts';
import type { ContainerSpec, NetworkSpec, ServiceSpec } from '../../proto/gen/swarm/specs.ts';
import { StackEntry_Action as Action, type StackEntry } from '../../proto/gen/swarm/stacks.ts';
import { VolumeGroup } from '../../proto/gen/swarm/volumes.ts';
import { about } from '../admission/about.ts';
import { admitFeatures } from '../admission/feature-gate.ts';
import { withRoutes } from '../admission/routes/derive.ts';
import { revokeGrants } from '../admission/service/volumes/access.ts';
import { preStartName, preStartSpec, withStepLimits } from '../admission/stack/pre-start.ts';
import { byId, byName, findByName, isSameSpec, mergedSpec } from '../admission/stack/specs.ts';
import { requireObject, type WriteContext } from '../admission/write.ts';
import type { ReleaseEvent } from '../model/releases/advance.ts';
import { isUpdatePaused, openCandidate } from '../model/releases/facts.ts';
import { routesOf } from '../model/routes/hosts.ts';
import { isSameMessage } from '../model/same-message.ts';
import { activeCanary } from '../model/services/canary.ts';
import { withForcedUpdate } from '../model/services/dirty.ts';
import { isJob } from '../model/specs/modes.ts';
import { nameOf } from '../model/specs/specs.ts';
import { serviceOf } from '../model/specs/stack-content.ts';
import { stackOf } from '../store/index-keys.ts';
import type { WriteTx } from '../store/types.ts';
import { rememberVips } from '../workloads/allocator/former-vips.ts';
import { insertNetwork } from '../workloads/networks/operations.ts';
import { advanced } from '../workloads/releases/apply.ts';
import { putFile } from '../workloads/secrets/operations.ts';
import { putService } from '../workloads/services/operations.ts';
import { withStopped } from '../workloads/services/stopped.ts';
import type { FileWrite } from './files.ts';
import { findOwned, refuseReplaced } from './ownership.ts';
import { changesCheck } from './plan/plan-service.ts';
import { withoutEntryRoutes } from './plan/taken-routes.ts';
import type { RolloutPolicy } from './policy/rollout-policy.ts';
import type { Step } from './progress.ts';
import { lostRoutes, retainedRoutes } from './routes.ts';

export interface RolloutContext extends WriteContext {
  readonly stack: string;
  readonly revisionId: string;
  readonly isRollback: boolean;
  readonly skipsResponseCheck: boolean | undefined;
  readonly policy: RolloutPolicy | undefined;
}

const NO_GROUP = VolumeGroup.fromPartial({});

export function writeFile(context: WriteContext, tx: WriteTx, { kind, spec, id }: FileWrite): void {
  about(`${kind} ${nameOf(spec)}`, () => {
    if (id !== undefined) requireObject(tx, kind, id);
    putFile(tx, kind, id ?? newId(context.random), spec, context.origin);
  });
}

export function ensureNetwork(context: RolloutContext, tx: WriteTx, spec: NetworkSpec): void {
  if (findOwned(tx, context.stack, 'network', nameOf(spec))) return;
  context.policy?.authorizeNetwork(tx, spec);
  about(`network ${nameOf(spec)}`, () => insertNetwork(context, tx, spec));
}

/** A group also changes for the services that the rollout does not write. No task restarts for it. */
export function regroup({ stack }: RolloutContext, tx: WriteTx, entry: StackEntry): void {
  const service = findByName(tx, 'service', nameOf(entry.service?.spec));
  if (!service?.volumeDefaults || stackOf('service', service) !== stack) return;
  const group = groupOf(entry);
  if (isSameMessage(VolumeGroup, service.volumeDefaults.group ?? NO_GROUP, group)) return;
  tx.update('service', { ...service, volumeDefaults: { ...service.volumeDefaults, group } });
}

/** Does nothing if the revision has made the write already. */
export function writeStep(
  context: RolloutContext,
  tx: WriteTx,
  planned: StackEntry,
  step: Step,
): void {
  // Since the plan, a handover may have ended.
  const lost = context.isRollback ? lostRoutes(tx, context.stack, planned.service?.spec) : [];
  const entry = withoutEntryRoutes(planned, lost);
  if (step.type === 'remove-replaced') {
    if (entry.replacedIds.length > 0) context.policy?.authorizeService(tx, entry);
    for (const id of entry.replacedIds) pruneService(tx, id, !context.policy);
    return;
  }
  const current = findOwned(tx, context.stack, 'service', nameOf(entry.service?.spec));
  if (current?.stackStamp?.revisionId === context.revisionId) return;
  context.policy?.authorizeService(tx, entry);
  refuseReplaced(tx, context.stack, context.revisionId, serviceOf(entry));
  const before = current?.spec && byName(tx, current.spec);
  const merged = mergedSpec(serviceOf(entry), before);
  const retained = retainedRoutes(entry, before);
  const spec =
    retained.length > 0 ? withRoutes(merged, [...routesOf(merged), ...retained]) : merged;
  if (step.type === 'pre-start') {
    startPreStart(context, tx, entry, spec, step.index);
    return;
  }

  const { revisionId } = context;
  const { literalLabels } = serviceOf(entry);
  const stamp = {
    revisionId,
    preStartHash: entry.preStartHash,
    preStartOf: '',
    ...(literalLabels && { literalLabels }),
  };
  const restarts = entry.action === Action.RESTART;
  const isSame =
    current &&
    !restarts &&
    isSameSpec(before, spec) &&
    !isUpdatePaused(current) &&
    !changesCheck(context, current) &&
    (activeCanary(current) || !openCandidate(current));
  if (isSame && activeCanary(current)) tx.update('service', { ...current, stackStamp: stamp });
  else if (isSame) {
    // The status of an earlier rollback by the orchestrator must not count against this revision.
    const events: ReleaseEvent[] = [{ kind: 'retry', check: Check.JUDGE }];
    if (context.policy?.hasRevokedPrevious(tx, current)) events.push({ kind: 'forget' });
    const kept = advanced(tx, current, context.clock.now(), ...events);
    tx.update('service', { ...kept, stackStamp: stamp });
  } else {
    const wanted = current && restarts && !isJob({ spec }) ? withForcedUpdate(spec) : spec;
    writeService(context, tx, {
      current,
      spec: wanted,
      stamp,
      runsJob: restarts,
      entry,
    });
  }
  consumePreStart(context, tx, entry);
  writeStopped(context, tx, entry, current);
}

/** An admin's prune also ends the service's volume grants. */
export function pruneService(tx: WriteTx, id: string, isByAdmin: boolean): void {
  const service = tx.get('service', id);
  if (!service) return;
  tx.remove('service', id);
  rememberVips(tx, service);
  if (isByAdmin) revokeGrants(tx, service);
}

/** An on-demand service is created stopped. A deploy of any other starts it. */
function writeStopped(
  context: RolloutContext,
  tx: WriteTx,
  entry: StackEntry,
  current: Service | undefined,
): void {
  const { spec, isOnDemand } = serviceOf(entry);
  const changes = isOnDemand ? !current : current?.stopped && !context.isRollback;
  const before = changes && findByName(tx, 'service', nameOf(spec));
  if (!before) return;
  const now = context.clock.now();
  const after = withStopped(tx, before, isOnDemand ? { isOnDemand } : undefined, now);
  admitFeatures(tx, 'service', { before, after });
  tx.update('service', after);
}

/** The second write of a service that has retained routes. False if it has none left. */
export function releaseRoutes(context: RolloutContext, tx: WriteTx, entry: StackEntry): boolean {
  const current = findOwned(tx, context.stack, 'service', nameOf(entry.service?.spec));
  const stamp = current?.stackStamp;
  if (!current?.spec || stamp?.revisionId !== context.revisionId) return false;
  if (retainedRoutes(entry, current.spec).length === 0) return false;
  context.policy?.authorizeService(tx, entry);
  const spec = mergedSpec(serviceOf(entry), byName(tx, current.spec));
  writeService(context, tx, { current, spec, stamp, runsJob: false, entry });
  return true;
}

function startPreStart(
  context: RolloutContext,
  tx: WriteTx,
  entry: StackEntry,
  service: ServiceSpec,
  index: number,
): void {
  const { revisionId, stack } = context;
  const job = preStartSpec(service, serviceOf(entry).preStart[index] as ContainerSpec, index);
  const spec = withStepLimits(job, service, entry);
  const current = findOwned(tx, stack, 'service', nameOf(spec));
  if (current?.stackStamp?.revisionId === revisionId) return;
  const stamp = { revisionId, preStartHash: entry.preStartHash, preStartOf: nameOf(service) };
  about(`pre-start step ${index + 1}`, () =>
    writeService(context, tx, { current, spec, stamp, runsJob: true, entry }),
  );
}

/** A run counts for one write of its service: a service that is created again gets a new run. */
function consumePreStart({ stack }: RolloutContext, tx: WriteTx, entry: StackEntry): void {
  const { spec, preStart } = serviceOf(entry);
  for (const index of entry.runsPreStart ? preStart.keys() : []) {
    const job = findOwned(tx, stack, 'service', preStartName(nameOf(spec), index));
    if (job?.stackStamp)
      tx.update('service', { ...job, stackStamp: { ...job.stackStamp, preStartHash: '' } });
  }
}

function groupOf({ volumeGroup }: StackEntry): VolumeGroup {
  return volumeGroup ?? NO_GROUP;
}

interface StampedWrite {
  readonly current: Service | undefined;
  readonly spec: ServiceSpec;
  readonly stamp: StackStamp;
  readonly entry: StackEntry;
  /** Whether the update of a job starts a run. */
  readonly runsJob: boolean;
}

function writeService(
  context: RolloutContext,
  tx: WriteTx,
  { current, spec, stamp, runsJob, entry }: StampedWrite,
): void {
  const { id } = putService(context, tx, current, {
    source: 'stack',
    spec: byId(tx, spec),
    group: groupOf(entry),
    caller: context.policy?.caller,
    admission: entry.admission,
    isStackRollback: context.isRollback,
    skipsResponseCheck: context.skipsResponseCheck,
    skipsCanary: current?.stackStamp?.revisionId === context.revisionId,
  });
  const written = requireObject(tx, 'service', id);
  const { jobStatus } = current && !runsJob && !written.cronStatus ? current : written;
  tx.update('service', { ...written, jobStatus, stackStamp: stamp });
}
