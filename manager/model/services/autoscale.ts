// The replica count of an autoscaled service belongs to the autoscaler: other writes carry it over.

import { isDeepStrictEqual } from 'node:util';
import { VOLUME_POLICY_LABEL } from '../../../common/data/volume-policy.ts';
import type { AutoscalePolicy } from '../../../proto/gen/swarm/autoscale.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import type { ReadTx } from '../../store/types.ts';
import { mapFormerSpecs } from '../releases/record.ts';
import { replicasOf } from '../specs/modes.ts';
import { withCurrentCredentials } from '../specs/sidecars.ts';
import { isRunnable } from '../tasks/tasks.ts';
import { oneWriterVolumes, servicePolicy } from '../volumes/local-volumes.ts';
import { endedManyWriters, manyWritersRemedy } from '../volumes/many-writers.ts';
import { describeData } from '../volumes/obstacles.ts';
import { hasStableVersion, stableReplicas, stableVersionOf } from './canary.ts';

export type ScaleLimitCause = 'max' | 'stack-limit' | 'unschedulable';

export function scalesToZero(spec: ServiceSpec | undefined): boolean {
  return spec?.autoscale?.min === 0;
}

/** It has no task, and the next routed request starts one. */
export function isSleeping({ spec, stopped }: Pick<Service, 'spec' | 'stopped'>): boolean {
  return scalesToZero(spec) && replicasOf(spec) === 0 && !stopped;
}

/** The lowest count of a service that is awake. */
export function awakeMin({ min }: AutoscalePolicy): number {
  return Math.max(1, min);
}

/** Other modes have no count, and stay as they are. */
export function withReplicas(spec: ServiceSpec, replicas: number): ServiceSpec {
  if ((replicasOf(spec) ?? replicas) === replicas) return spec;
  return { ...spec, mode: { $case: 'replicated', replicated: { replicas } } };
}

/** A canary's stable version has a count of its own, which changes by as much. */
export function scaledTo(service: Service, replicas: number): Service {
  const { spec } = service;
  const scaled = { ...service, spec: spec && withReplicas(spec, replicas) };
  if (!hasStableVersion(service)) return scaled;
  const stable = Math.max(1, stableReplicas(service) + replicas - (replicasOf(spec) ?? 0));
  return mapFormerSpecs(scaled, (former) => withReplicas(former, stable));
}

/** An autoscaled `spec` with the count of `current`, or its own for a new service, within min and max. */
export function withKeptCount(spec: ServiceSpec, current: ServiceSpec | undefined): ServiceSpec {
  if (!spec.autoscale) return spec;
  const { min, max } = spec.autoscale;
  const count = replicasOf(current) ?? (replicasOf(spec) || 1);
  return withReplicas(spec, Math.min(max, Math.max(min, count)));
}

export function awake(spec: ServiceSpec): ServiceSpec {
  return isSleeping({ spec }) ? withReplicas(spec, 1) : spec;
}

/** The spec that a rollback to `previous` stores. The count in `previous` was for an earlier load. */
export function rollbackSpec(service: Service, previous: ServiceSpec): ServiceSpec {
  const spec = withCurrentCredentials(withRollbackCount(service, previous), service.spec);
  // `previous` may have inherited a count that only many writers allowed.
  const ended = endedManyWriters(service.spec?.task, spec.task).map(({ source }) => source);
  const isSplit = oneWriterVolumes({ ...service, spec }).some(
    ({ name, policy, isPerNode }) => ended.includes(name) && policy === 'pin' && isPerNode,
  );
  return isSplit && !spec.autoscale ? withReplicas(spec, 1) : spec;
}

function withRollbackCount(service: Service, previous: ServiceSpec): ServiceSpec {
  if (hasStableVersion(service))
    return awake(withKeptCount(previous, stableVersionOf(service).spec));
  if (previous.autoscale) return awake(withKeptCount(previous, service.spec));
  if (!service.spec?.autoscale || pinnedDataProblem({ ...service, spec: previous }))
    return previous;
  return withReplicas(previous, Math.max(replicasOf(previous) ?? 0, replicasOf(service.spec) || 1));
}

export interface DataProblem {
  readonly message: string;
  readonly hint: string;
}

/** Why the count stays as it is. An image's volumes are known only once a task runs, too late for a refusal. */
export function frozenByData(tx: ReadTx, service: Service): DataProblem | undefined {
  const policy = service.spec?.autoscale;
  if (!policy || policy.min === policy.max) return undefined;
  return (
    ephemeralDataProblem(tx, service) ?? (policy.max > 1 ? pinnedDataProblem(service) : undefined)
  );
}

export function ephemeralDataProblem(tx: ReadTx, service: Service): DataProblem | undefined {
  if (servicePolicy(service) === 'any') return undefined;
  const target = tx
    .find('task', { serviceId: service.id })
    .map((task) => isRunnable(task) && task.status?.container?.ephemeralVolume)
    .find(Boolean);
  if (!target) return undefined;
  return {
    message: `the volume at ${target} is removed with its task, so sleeping or scaling down would lose its data`,
    hint: `Copy the data to a named volume, and mount that there. If it is disposable, label the service ${VOLUME_POLICY_LABEL}=any.`,
  };
}

/** Why the service cannot have a second replica, if it has pinned data for one writer. */
export function pinnedDataProblem(service: Service): DataProblem | undefined {
  const pinned = oneWriterVolumes(service).find(({ policy }) => policy === 'pin');
  if (!pinned) return undefined;
  const { name, target } = pinned;
  const data = target ? `the volume at ${target}` : describeData(name);
  return {
    message: `${data} is pinned to one node, so the service autoscales between 0 and 1 only`,
    hint: `${manyWritersRemedy(service, pinned)}. Otherwise set max=1.`,
  };
}

/** For a write by anyone but the autoscaler, after which a stored limit may no longer apply. */
export function withCurrentScaleStatus(service: Service, stored: Service | undefined): Service {
  const { spec, stopped, autoscaleStatus } = service;
  if (!autoscaleStatus) return service;
  if (!spec?.autoscale) return { ...service, autoscaleStatus: undefined };
  if (!stopped && isDeepStrictEqual(spec.autoscale, stored?.spec?.autoscale)) return service;
  const reserve = scalesToZero(spec) ? autoscaleStatus.reserve : undefined;
  return { ...service, autoscaleStatus: { ...autoscaleStatus, limit: undefined, reserve } };
}
