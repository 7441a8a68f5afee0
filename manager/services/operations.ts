import { isDeepStrictEqual } from 'node:util';
import { SwarmError } from '../../common/errors.ts';
import { newId } from '../../common/ids.ts';
import { CLUSTER_LIMITS } from '../../common/limits/cluster.ts';
import {
  type CreateServiceRequest,
  type Empty,
  type RemoveRequest,
  type UpdateServiceRequest,
  UpdateServiceRequest_Rollback,
} from '../../proto/gen/swarm/control.ts';
import { type Network, Service } from '../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../proto/gen/swarm/specs.ts';
import { type UpdateStatus, UpdateStatus_UpdateState } from '../../proto/gen/swarm/types.ts';
import type { VolumeGroup } from '../../proto/gen/swarm/volumes.ts';
import { invalid } from '../admission/names.ts';
import { required } from '../admission/required.ts';
import { attachmentsOf, attachmentViolations } from '../admission/service/attachments.ts';
import {
  footprintOverLimits,
  specOverLimits,
  totalsOverLimits,
} from '../admission/service/limits.ts';
import { withoutInheritedOptions } from '../admission/service/options.ts';
import { withSettledPorts } from '../admission/service/settled-ports.ts';
import { validateService } from '../admission/service/spec.ts';
import { withVolumeDefaults } from '../admission/service/volume-defaults.ts';
import { refuseNew, type Violations } from '../admission/violations.ts';
import {
  type ControlContext,
  now,
  requireObject,
  updateObject,
  type WriteContext,
  writeObject,
  writeOnce,
} from '../admission/write.ts';
import { allocateService } from '../allocator/service.ts';
import { withCronStatus } from '../cron/operations.ts';
import { nextIteration } from '../model/jobs.ts';
import { nextLogicalTime } from '../model/logical-time.ts';
import { isJob } from '../model/modes.ts';
import { findNetwork } from '../model/networks.ts';
import { removedReferences } from '../model/references.ts';
import { networksOf } from '../model/specs.ts';
import { sizeOf } from '../store/sizes.ts';
import type { ReadTx, WriteTx } from '../store/types.ts';

/**
 * Makes a service, with its virtual IPs and published ports.
 * Throws SWM_INVALID_ARGUMENT, SWM_CONFLICT for a taken name, SWM_NOT_FOUND for an unknown network.
 */
export async function createService(
  context: ControlContext,
  request: CreateServiceRequest,
): Promise<{ service: Service }> {
  const spec = withSettledPorts(required(request, 'spec'));
  validateService(spec);
  const service = await writeObject(context, 'service', (tx) => insertService(context, tx, spec));
  return { service };
}

/** The write of `createService`, for a spec that passed `validateService`. */
export function insertService(
  context: WriteContext,
  tx: WriteTx,
  spec: ServiceSpec,
  group?: VolumeGroup,
): Service {
  const service = Service.fromPartial({
    id: newId(context.random),
    specVersion: { index: 0 },
    jobStatus: isJob({ spec })
      ? { jobIteration: { index: 0 }, lastExecution: now(context) }
      : undefined,
  });
  const resolved = resolveReferences(tx, spec);
  const wanted = withCronStatus(tx, undefined, { ...service, spec: resolved }, context.clock.now());
  // The name first: its conflict is what a user who repeats a command should hear of.
  tx.create('service', wanted);
  refuseNew(violationsInStore(tx, service.id, resolved));
  const allocated = allocateService(tx, withVolumeDefaults(tx, { service: wanted, group }));
  tx.update('service', { ...allocated, meta: requireObject(tx, 'service', service.id).meta });
  return allocated;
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
  const id = request.serviceId;
  const version = required(request, 'version').index;
  const spec = required(request, 'spec');
  const rollback = request.rollback === UpdateServiceRequest_Rollback.PREVIOUS;
  const updated = await updateObject(context, 'service', { id, version }, (service, tx) => {
    if (rollback) return completed(context, tx, service, rolledBack(context, tx, service));
    const wanted = withoutInheritedOptions(spec, service.spec);
    return withSpec(context, tx, service, withSettledPorts(wanted, service.spec));
  });
  return { service: updated };
}

/** `service` as an update to `spec` leaves it; to be written in the same transaction. */
export function withSpec(
  context: WriteContext,
  tx: WriteTx,
  service: Service,
  spec: ServiceSpec,
  group?: VolumeGroup,
): Service {
  const wanted = respecified(context, service, checkedUpdate(tx, service, spec));
  return completed(context, tx, service, wanted, group);
}

/** Adds what follows from a new spec: cron status, volume defaults, VIPs and ports. */
function completed(
  context: WriteContext,
  tx: WriteTx,
  stored: Service,
  wanted: Service,
  group?: VolumeGroup,
): Service {
  const scheduled = withCronStatus(tx, stored, wanted, context.clock.now());
  return fitted(allocateService(tx, withVolumeDefaults(tx, { service: scheduled, stored, group })));
}

/** Throws SWM_NOT_FOUND. Its tasks are ended by the orchestrator. */
export async function removeService(
  context: ControlContext,
  { id }: RemoveRequest,
): Promise<Empty> {
  await writeOnce(context, (tx) => {
    requireObject(tx, 'service', id);
    tx.remove('service', id);
    return id;
  });
  return {};
}

/** The spec as it is to be stored. Throws for what is wrong with it and not with the stored one. */
function checkedUpdate(tx: ReadTx, { id, spec: stored }: Service, sent: ServiceSpec): ServiceSpec {
  validateService(sent, stored);
  const spec = resolveReferences(tx, sent);
  refuseNew(violationsInStore(tx, id, spec), stored && violationsInStore(tx, id, stored));
  return spec;
}

/** The rules that depend on other objects. */
function* violationsInStore(tx: ReadTx, id: string, spec: ServiceSpec): Violations {
  yield* attachmentViolations(spec, attachmentsOf(tx, spec));
  yield* footprintOverLimits(tx, spec);
  yield* totalsOverLimits(tx, id, spec);
}

/** A rollback returns to a spec that was accepted once, so only the limits apply to it. */
function* rollbackViolations(tx: ReadTx, id: string, spec: ServiceSpec): Violations {
  yield* specOverLimits(spec);
  yield* footprintOverLimits(tx, spec);
  yield* totalsOverLimits(tx, id, spec);
}

/** Drops the previous spec if there is no space for both, as with one stored before specs had a limit. */
function fitted(service: Service): Service {
  if (sizeOf(Service, service) <= CLUSTER_LIMITS.objectBytes.max) return service;
  return { ...service, previousSpec: undefined, previousSpecVersion: undefined };
}

function respecified(context: WriteContext, service: Service, spec: ServiceSpec): Service {
  refuseFixedChanges(service.spec, spec);
  return {
    ...service,
    spec,
    specVersion: service.meta?.version,
    previousSpec: service.spec,
    previousSpecVersion: service.specVersion,
    updateStatus: undefined,
    jobStatus: isJob({ spec }) ? nextIteration(service, context.clock.now()) : undefined,
  };
}

function rolledBack(context: ControlContext, tx: ReadTx, service: Service): Service {
  if (!service.previousSpec) {
    throw new SwarmError(
      'SWM_FAILED_PRECONDITION',
      `service ${service.id} does not have a previous spec`,
    );
  }
  const { id, spec, previousSpec } = service;
  const removed = removedReferences(tx, previousSpec);
  if (removed.length > 0) {
    throw new SwarmError(
      'SWM_FAILED_PRECONDITION',
      `service ${id} cannot be rolled back: its previous spec uses the removed ${removed.join(', ')}`,
      {
        hint: 'Use "service update" with existing objects. An object recreated under the same name has a different id.',
      },
    );
  }
  refuseNew(rollbackViolations(tx, id, previousSpec), spec && rollbackViolations(tx, id, spec));
  const tasks = tx.find('task', { serviceId: id });
  const updateStatus: UpdateStatus = {
    state: UpdateStatus_UpdateState.ROLLBACK_STARTED,
    startedAt: now(context),
    logicalTime: nextLogicalTime(service, tasks, context.clock.now()),
    message: 'manually requested rollback',
  };
  return {
    ...service,
    spec: service.previousSpec,
    specVersion: service.previousSpecVersion,
    previousSpec: service.spec,
    previousSpecVersion: service.specVersion,
    updateStatus,
  };
}

function refuseFixedChanges(current: ServiceSpec | undefined, wanted: ServiceSpec): void {
  const refuse = (message: string) => new SwarmError('SWM_NOT_IMPLEMENTED', message);
  if (current?.annotations?.name !== wanted.annotations?.name) {
    throw refuse('renaming services is not supported');
  }
  if (current?.mode?.$case !== wanted.mode?.$case) {
    throw refuse('service mode change is not allowed');
  }
  const before = current?.networks ?? [];
  const moved = wanted.task?.networks.length ?? 0;
  if (moved === 0 && before.length > 0 && !isDeepStrictEqual(before, wanted.networks)) {
    throw refuse('networks must be migrated to TaskSpec before being changed');
  }
}

/** The spec with networks named by their ids. Throws when something that it refers to is not there. */
function resolveReferences(tx: ReadTx, spec: ServiceSpec): ServiceSpec {
  requireReferences(tx, spec);
  const networks = networksOf(spec).map((config) => {
    return { ...config, target: requireNetwork(tx, config.target).id };
  });
  return spec.task?.networks.length
    ? { ...spec, task: { ...spec.task, networks } }
    : { ...spec, networks };
}

function requireNetwork(tx: ReadTx, target: string): Network {
  const network = findNetwork(tx, target);
  if (network) return network;
  throw new SwarmError('SWM_NOT_FOUND', `network ${target} not found`);
}

function requireReferences(tx: ReadTx, spec: ServiceSpec): void {
  if (spec.task?.runtime?.$case !== 'container') return;
  const { secrets, configs } = spec.task.runtime.container;
  const missing = (kind: 'secret' | 'config', names: readonly string[]) => {
    if (names.length === 0) return;
    throw invalid(`${kind}${names.length > 1 ? 's' : ''} not found: ${names.join(', ')}`);
  };
  missing(
    'secret',
    secrets
      .filter(({ secretId, secretName }) => nameOf(tx, 'secret', secretId) !== secretName)
      .map(({ secretName }) => secretName),
  );
  missing(
    'config',
    configs
      .filter(({ configId, configName }) => nameOf(tx, 'config', configId) !== configName)
      .map(({ configName }) => configName),
  );
}

function nameOf(tx: ReadTx, kind: 'secret' | 'config', id: string): string | undefined {
  return tx.get(kind, id)?.spec?.annotations?.name;
}
