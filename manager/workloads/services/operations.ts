import { failedPrecondition } from '../../../common/base/errors.ts';
import { newId } from '../../../common/base/ids.ts';
import { ROUTE_LIFETIMES_FEATURE_LEVEL } from '../../../common/edge/routes/route.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import { wording } from '../../../common/remedies/advise.ts';
import { withoutPolicy } from '../../../common/remedies/settings.ts';
import {
  type CreateServiceRequest,
  type Empty,
  type RemoveRequest,
  type UpdateServiceRequest,
  UpdateServiceRequest_Rollback,
} from '../../../proto/gen/swarm/control.ts';
import { Service } from '../../../proto/gen/swarm/objects.ts';
import type { LiteralLabels } from '../../../proto/gen/swarm/specs.ts';
import { auditChange } from '../../admission/audit.ts';
import { restrictedCaller } from '../../admission/origin.ts';
import { required } from '../../admission/required.ts';
import { refuseRestartForPort, refuseUnservedRoutes } from '../../admission/routes/old-tasks.ts';
import { admitService, type ServiceWrite } from '../../admission/service/admit.ts';
import { portsOf, withKeptAllowLists } from '../../admission/service/allow-lists.ts';
import { withCurrentRules } from '../../admission/service/route-rollback.ts';
import { limitRefusal } from '../../admission/service/stack-limits.ts';
import { recordMounts, revokeGrants } from '../../admission/service/volumes/access.ts';
import {
  type ControlContext,
  refuseStale,
  requireObject,
  type WriteContext,
  writeAdmitted,
  writeOnce,
} from '../../admission/write.ts';
import { withCurrentAllowLists } from '../../model/networks/allow-lists.ts';
import { raiseRequiredLevel } from '../../model/nodes/cluster-level.ts';
import { rollbackTarget } from '../../model/releases/facts.ts';
import { begunHandovers, handoverDetails } from '../../model/routes/handovers.ts';
import { routesOf } from '../../model/routes/hosts.ts';
import { changesRelease, hasEarlierTargets } from '../../model/routes/task-targets.ts';
import { withReplicas } from '../../model/services/autoscale.ts';
import { hasStableVersion } from '../../model/services/canary.ts';
import { replicasOf } from '../../model/specs/modes.ts';
import { change, remedySubject } from '../../model/specs/remedy-subject.ts';
import { serviceChanges } from '../../model/specs/spec-changes.ts';
import { sizeOf } from '../../store/encoding/sizes.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { allocateService } from '../allocator/service.ts';
import { advanced } from '../releases/apply.ts';
import { applyWriteSteps } from './write-steps.ts';

/**
 * Makes a service, with its virtual IPs and published ports.
 * Throws SWM_INVALID_ARGUMENT, SWM_CONFLICT for a taken name, SWM_NOT_FOUND for an unknown network.
 */
export async function createService(
  context: ControlContext,
  request: CreateServiceRequest,
): Promise<{ service: Service }> {
  const service = await writeAdmitted(context, 'service', (tx) =>
    writeCreation(context, tx, request),
  );
  return { service };
}

export function writeCreation(
  context: WriteContext,
  tx: WriteTx,
  request: CreateServiceRequest,
): Service {
  const spec = required(request, 'spec');
  const caller = restrictedCaller(context.origin);
  const { takesRoutes } = request;
  const service = putService(context, tx, undefined, {
    source: 'client',
    spec,
    caller,
    takesRoutes,
  });
  const detail = handoverDetails(begunHandovers(undefined, service)).join(', ');
  if (detail) auditChange(context, tx, { detail });
  return service;
}

/**
 * Replaces the spec of a service, or swaps it for the one before. `version` is that of the object as
 * the client read it. Throws SWM_OUT_OF_SEQUENCE, SWM_NOT_IMPLEMENTED for a change of name or mode,
 * SWM_FAILED_PRECONDITION for a rollback without a usable previous spec.
 */
export async function updateService(
  context: ControlContext,
  request: UpdateServiceRequest,
): Promise<{ service: Service }> {
  const service = await writeAdmitted(context, 'service', (tx) =>
    writeUpdate(context, tx, request),
  );
  return { service };
}

export function writeUpdate(
  context: WriteContext,
  tx: WriteTx,
  request: UpdateServiceRequest,
): Service {
  const version = required(request, 'version').index;
  const spec = required(request, 'spec');
  const rollback = request.rollback === UpdateServiceRequest_Rollback.PREVIOUS;
  const stored = requireObject(tx, 'service', request.serviceId);
  refuseStale(stored, version);
  const { skipsResponseCheck } = request;
  const write: ServiceWrite = rollback
    ? rollbackOf(tx, stored, request)
    : { source: 'client', spec, skipsResponseCheck };
  const written = putService(context, tx, stored, {
    ...write,
    takesRoutes: request.takesRoutes,
    readVersion: request.isRedeploy ? undefined : version,
    caller: restrictedCaller(context.origin),
  });
  const updated = recordLiteralLabels(tx, written, request.literalLabels);
  auditChange(context, tx, { detail: updateDetail(stored, updated) });
  return updated;
}

/** Notes which labels the file of a `docker stack deploy` spelled out, so that the next one can drop them. */
function recordLiteralLabels(
  tx: WriteTx,
  written: Service,
  sent: LiteralLabels | undefined,
): Service {
  const stored = sent && tx.get('service', written.id);
  if (!stored?.stackStamp) return written;
  const literalLabels = sent?.ids.length ? sent : undefined;
  if (literalLabels) raiseRequiredLevel(tx, ROUTE_LIFETIMES_FEATURE_LEVEL);
  const service = { ...stored, stackStamp: { ...stored.stackStamp, literalLabels } };
  tx.update('service', service);
  return service;
}

/** For the audit log. */
export function updateDetail(before: Service, after: Service): string {
  const changes = after.spec && serviceChanges(before.spec, after.spec);
  return [...handoverDetails(begunHandovers(before, after)), changes].filter(Boolean).join(', ');
}

/** Throws SWM_NOT_FOUND. Its tasks are ended by the orchestrator. */
export async function removeService(
  context: ControlContext,
  { id }: RemoveRequest,
): Promise<Empty> {
  await writeOnce(context, (tx) => {
    const stored = requireObject(tx, 'service', id);
    tx.remove('service', id);
    if (!restrictedCaller(context.origin)) revokeGrants(tx, stored);
    return id;
  });
  return {};
}

/** Creates a service or updates `stored`, with what follows from the spec: status, VIPs and ports. */
export function putService(
  context: WriteContext,
  tx: WriteTx,
  stored: Service | undefined,
  write: ServiceWrite,
): Service {
  if (stored?.oneOff) throw failedPrecondition('a one-off job cannot be updated');
  const now = context.clock.now();
  const admitted = admitService(tx, stored?.id ?? newId(context.random), write, now);
  const service = applyWriteSteps({ context, tx, stored, write, now }, admitted);
  if (stored) refuseUnservedRoutes(tx, stored, service);
  if (stored && write.source === 'client' && write.readVersion !== undefined)
    refuseRestartForPort(tx, stored, service, now);
  if (hasEarlierTargets(service)) raiseRequiredLevel(tx, ROUTE_LIFETIMES_FEATURE_LEVEL);
  const complete = fitted(tx, withStableAllowLists(allocateService(tx, service)), now);
  const refusal = limitRefusal(tx, complete, write.caller?.Stacks, write.admission);
  if (refusal) throw refusal;
  const isDeploy = write.source === 'stack' && !write.isStackRollback;
  recordMounts(tx, { stored, service: complete, caller: write.caller, isDeploy });
  tx[stored ? 'update' : 'create']('service', complete);
  if (stored && !write.caller) revokeGrants(tx, stored);
  return complete;
}

function rollbackOf(
  tx: ReadTx,
  stored: Service,
  { restoresAccess, restoresRelease }: UpdateServiceRequest,
): ServiceWrite {
  const { id, spec } = stored;
  const { spec: target, version } = rollbackTarget(stored, restoresRelease) ?? {};
  if (!target || (restoresRelease && !changesRelease(spec, target))) {
    const lacking = restoresRelease ? 'an earlier release' : 'a previous spec';
    throw failedPrecondition(
      `service ${id} does not have ${lacking}`,
      restoresRelease ? `To run another version, ${wording(change(stored, 'image'))}.` : undefined,
    );
  }
  const kind = restoresAccess ? 'whole' : 'manual';
  const scaled = restoresRelease ? withReplicas(target, replicasOf(spec) ?? 0) : target;
  const routed = withCurrentRules(tx, scaled, { own: routesOf(spec) }, kind);
  return { source: 'rollback', version, spec: withKeptAllowLists(routed, portsOf(spec), kind) };
}

/** During a canary, new tasks of the stable version get the current lists too. */
function withStableAllowLists(service: Service): Service {
  const { stableEndpoint, endpoint } = service;
  if (!stableEndpoint) return service;
  return { ...service, stableEndpoint: withCurrentAllowLists(stableEndpoint, endpoint) };
}

/** Drops former specs, the oldest first, if there is no space for them. */
function fitted(tx: ReadTx, service: Service, now: number): Service {
  const fits = (one: Service) => sizeOf(Service, one) <= CLUSTER_LIMITS.objectBytes.max;
  if (!service.releases || fits(service)) return service;
  const trimmed = advanced(tx, service, now, { kind: 'trim' });
  if (fits(trimmed)) return trimmed;
  if (hasStableVersion(service)) {
    throw failedPrecondition(
      'the service is too large to store two versions',
      `To update it, ${withoutPolicy(remedySubject(service), 'canary')}.`,
    );
  }
  return advanced(tx, service, now, { kind: 'forget' });
}
