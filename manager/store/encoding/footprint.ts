import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import type { ReadTx } from '../types.ts';
import { plannedTaskBytes } from './sizes.ts';

/** What a service puts into the store once it has all its tasks. */
export interface Footprint {
  readonly tasks: number;
  readonly bytesPerTask: number;
}

/** Valid for as long as the spec is stored: networks do not change, nor go while a service uses them. */
const bytesPerTask = new WeakMap<ServiceSpec, number>();

/** `nodes`: how many the swarm has, for global services. */
export function footprintOf(tx: ReadTx, spec: ServiceSpec, nodes = tx.count('node')): Footprint {
  let bytes = bytesPerTask.get(spec);
  if (bytes === undefined) {
    const configs = spec.task?.networks.length ? spec.task.networks : spec.networks;
    const networks = configs.map(({ target }) => tx.get('network', target));
    bytes = plannedTaskBytes(spec, networks);
    bytesPerTask.set(spec, bytes);
  }
  return { tasks: slotCount(spec) ?? nodes, bytesPerTask: bytes };
}

/**
 * True for a service that an earlier release stored with more replicas than a manager can hold. It keeps,
 * restarts and updates the tasks that it has, and gets no more until it is within the limits.
 */
export function isFrozen(tx: ReadTx, spec: ServiceSpec | undefined): boolean {
  const slots = slotCount(spec);
  if (!spec || !slots) return false;
  if (slots > CLUSTER_LIMITS.replicas.max) return true;
  return slots * footprintOf(tx, spec).bytesPerTask > CLUSTER_LIMITS.serviceTaskBytes.max;
}

/** A job keeps each completed task. Undefined for global services. */
export function slotCount(spec: ServiceSpec | undefined): number | undefined {
  const mode = spec?.mode;
  if (mode?.$case === 'replicated') return mode.replicated.replicas;
  return mode?.$case === 'replicatedJob' ? mode.replicatedJob.totalCompletions : undefined;
}
