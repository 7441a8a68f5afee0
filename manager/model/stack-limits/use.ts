// What services count for against their stack's limits.

import { CRON_LABELS } from '../../../common/formats/cron/labels.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import { sidecarsIn } from '../../../common/workloads/tasks/containers.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec, TaskSpec } from '../../../proto/gen/swarm/specs.ts';
import type { StackUse } from '../../../proto/gen/swarm/stack_limits.ts';
import type { ReadTx } from '../../store/types.ts';
import { satisfies } from '../nodes/satisfies.ts';
import { owningStack } from '../owners.ts';
import { withReplicas } from '../services/autoscale.ts';
import { hasStableVersion, peakCanaryReplicas, stableVersionOf } from '../services/canary.ts';
import { changesTasks } from '../services/dirty.ts';
import { replicasOf } from '../specs/modes.ts';
import { occupies } from '../tasks/tasks.ts';

export type Dimension = keyof StackUse;

export const NO_USE: StackUse = useFrom(() => 0);
export const DIMENSIONS = Object.keys(NO_USE) as readonly Dimension[];

export function useFrom(amountOf: (dimension: Dimension) => number): StackUse {
  return {
    replicas: amountOf('replicas'),
    nanoCpus: amountOf('nanoCpus'),
    memoryBytes: amountOf('memoryBytes'),
    withoutCpuLimit: amountOf('withoutCpuLimit'),
    withoutMemoryLimit: amountOf('withoutMemoryLimit'),
  };
}

export function sumUse(uses: readonly StackUse[]): StackUse {
  return useFrom((key) => uses.reduce((sum, use) => sum + use[key], 0));
}

export function maxUse(one: StackUse, other: StackUse): StackUse {
  return useFrom((key) => Math.max(one[key], other[key]));
}

export function exceeds(use: StackUse, ceiling: StackUse): boolean {
  return DIMENSIONS.some((key) => use[key] > ceiling[key]);
}

export function ownedServices(tx: ReadTx, stack: string): Service[] {
  return [...tx.all('service')].filter((service) => owningStack('service', service) === stack);
}

export function totalUse(tx: ReadTx, services: readonly Service[]): StackUse {
  return sumUse(services.map(({ spec }) => specUse(tx, spec)));
}

/** Negative where `to` uses less. Undefined is no service. */
export function useChange(
  tx: ReadTx,
  from: ServiceSpec | undefined,
  to: ServiceSpec | undefined,
): StackUse {
  const [before, after] = [specUse(tx, from), specUse(tx, to)];
  return useFrom((key) => after[key] - before[key]);
}

export function specUse(tx: ReadTx, spec: ServiceSpec | undefined): StackUse {
  if (!spec) return NO_USE;
  const overlaps = spec.annotations?.labels[CRON_LABELS.overlap] === 'allow';
  const tasks = concurrentTasks(tx, spec) * (overlaps ? CLUSTER_LIMITS.cronActiveRuns.max : 1);
  const each = taskUse(spec.task);
  // A canary may last indefinitely, so its tasks are reserved, and a release always fits.
  const extra = peakCanaryReplicas(withReplicas(spec, tasks));
  return useFrom((key) => (tasks + extra) * each[key]);
}

/** Both versions in the last step of a canary of `spec`. */
export function canaryUse(
  spec: ServiceSpec | undefined,
  stable: ServiceSpec | undefined,
): StackUse {
  const [old, next] = [taskUse(stable?.task), taskUse(spec?.task)];
  const extra = peakCanaryReplicas(spec, stable);
  return useFrom((key) => (replicasOf(stable) ?? 0) * old[key] + extra * next[key]);
}

/** A reservation above the limit counts, since it keeps other stacks off the node. */
export function taskUse(spec: TaskSpec | undefined): StackUse {
  const containers = [spec, ...sidecarsIn(spec)].map((one) => containerUse(one?.resources));
  return { ...sumUse(containers), replicas: 1 };
}

function containerUse(resources: TaskSpec['resources']): StackUse {
  const { limits, reservations } = resources ?? {};
  return {
    replicas: 0,
    nanoCpus: Math.max(0, limits?.nanoCpus ?? 0, reservations?.nanoCpus ?? 0),
    memoryBytes: Math.max(0, limits?.memoryBytes ?? 0, reservations?.memoryBytes ?? 0),
    withoutCpuLimit: limits?.nanoCpus ? 0 : 1,
    withoutMemoryLimit: limits?.memoryBytes ? 0 : 1,
  };
}

/** What tasks of earlier specs hold beyond the stored and the `wanted` spec: a paused update keeps them. */
export function outdatedUse(tx: ReadTx, service: Service, wanted = service.spec): StackUse {
  if (hasStableVersion(service)) return stableExcess(tx, service, wanted);
  const { id, spec } = service;
  const counted = maxUse(taskUse(spec?.task), taskUse(wanted?.task));
  const held = tx
    .find('task', { serviceId: id })
    .filter((task) => task.spec !== spec?.task && occupies(task))
    .map((task) => taskUse(task.spec));
  return sumUse(held.map((use) => useFrom((key) => Math.max(0, use[key] - counted[key]))));
}

/** What a larger stable version holds during a canary, or needs for a rollback. */
function stableExcess(tx: ReadTx, service: Service, wanted: ServiceSpec | undefined): StackUse {
  const { spec } = stableVersionOf(service);
  const isScale =
    replicasOf(wanted) !== replicasOf(service.spec) && !changesTasks(service.spec, wanted);
  const stable = spec && isScale ? { ...spec, mode: wanted?.mode } : spec;
  const held = maxUse(specUse(tx, stable), canaryUse(wanted, stable));
  const counted = specUse(tx, wanted);
  return useFrom((key) => Math.max(0, held[key] - counted[key]));
}

function concurrentTasks(tx: ReadTx, { mode, task, autoscale }: ServiceSpec): number {
  // A sleeping service keeps the replica that it needs to wake.
  if (mode?.$case === 'replicated') return Math.max(mode.replicated.replicas, autoscale ? 1 : 0);
  if (mode?.$case === 'replicatedJob')
    return Math.min(mode.replicatedJob.maxConcurrent, mode.replicatedJob.totalCompletions);
  // Nodes that are down or drained count, because they return without a request by the stack.
  const constraints = task?.placement?.constraints ?? [];
  return Math.max(1, [...tx.all('node')].filter((node) => satisfies(node, constraints)).length);
}
