// What keeps the autoscaler from following the load, according to the store.

import { plural } from '../../../common/base/text.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { totalsOverLimits } from '../../admission/service/limits.ts';
import { pendingWrites } from '../../admission/stack/entry-writes.ts';
import { owningStack } from '../../model/owners.ts';
import { isUpdating } from '../../model/releases/facts.ts';
import {
  ephemeralDataProblem,
  pinnedDataProblem,
  type ScaleLimitCause,
  withReplicas,
} from '../../model/services/autoscale.ts';
import { hasStableVersion, peakCanaryReplicas } from '../../model/services/canary.ts';
import { isDirty } from '../../model/services/dirty.ts';
import { replicasOf } from '../../model/specs/modes.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { findStack, isUnderWay } from '../../model/specs/stack-content.ts';
import { allowedUse, currentUse, formatAmount } from '../../model/stack-limits/headroom.ts';
import {
  DIMENSIONS,
  maxUse,
  ownedServices,
  sumUse,
  taskUse,
} from '../../model/stack-limits/use.ts';
import { isRunnable, occupies } from '../../model/tasks/tasks.ts';
import { stackOf } from '../../store/index-keys.ts';
import type { ReadTx } from '../../store/types.ts';

export interface Obstacle {
  readonly cause: ScaleLimitCause;
  readonly message: string;
}

export interface Ceiling extends Obstacle {
  readonly replicas: number;
}

/** Not while a release is unfinished: the slots that go might be the last of the working version. */
export function mayScaleDown(tx: ReadTx, service: Service): boolean {
  const stack = stackOf('service', service);
  if (isUpdating(service) || hasStableVersion(service)) return false;
  if (stack && isUnderWay(findStack(tx, stack))) return false;
  if (ephemeralDataProblem(tx, service)) return false;
  // Several slots have pinned data if an image's volume was found only when they started.
  if ((replicasOf(service.spec) ?? 0) > 1 && pinnedDataProblem(service)) return false;
  return !tx
    .find('task', { serviceId: service.id })
    .some((task) => isRunnable(task) && isDirty(service, task, tx.get('node', task.nodeId)));
}

/** A job of `stack run` may use the network namespace of a replica. */
export function hasOneOffJob(tx: ReadTx, service: Service): boolean {
  const stack = stackOf('service', service);
  return (stack ? tx.find('service', { stack }) : [])
    .filter(({ oneOff, stackStamp }) => oneOff && stackStamp?.preStartOf === nameOf(service.spec))
    .some(({ id }) => tx.find('task', { serviceId: id }).some(occupies));
}

/** What keeps an awake service below `wanted` replicas, if anything does. Never below its count. */
export function ceilingOf(tx: ReadTx, service: Service, wanted: number): Ceiling | undefined {
  const replicas = replicasOf(service.spec) ?? 0;
  let lowest: Ceiling | undefined;
  for (const find of [policyCeiling, stackCeiling, clusterCeiling]) {
    const count = lowest?.replicas ?? wanted;
    const ceiling = count > replicas ? find(tx, service, replicas, count) : undefined;
    if (ceiling && ceiling.replicas < count) lowest = ceiling;
  }
  return lowest;
}

function policyCeiling(tx: ReadTx, service: Service, replicas: number, wanted: number): Ceiling {
  const data = pinnedDataProblem(service) ?? ephemeralDataProblem(tx, service);
  if (data) return { replicas, cause: 'max', message: `${data.message}. ${data.hint}` };
  const max = service.spec?.autoscale?.max ?? replicas;
  const message = `the load needs ${plural(wanted, 'replica')}, and max is ${max}. Raise max in the autoscale policy.`;
  return { replicas: Math.max(replicas, max), cause: 'max', message };
}

/** Leaves a rollout what its plan has counted on. */
function stackCeiling(tx: ReadTx, service: Service, replicas: number): Ceiling | undefined {
  const stack = owningStack('service', service) ?? '';
  const allowed = allowedUse(tx, stack);
  if (!allowed) return undefined;
  const pending = pendingWrites(tx, stack);
  const used = sumUse([currentUse(tx, ownedServices(tx, stack)), pending.growth]);
  const next = pending.specs.find((spec) => nameOf(spec) === nameOf(service.spec));
  // In a canary or a paused update, a new replica gets the spec of the old ones.
  const live = tx
    .find('task', { serviceId: service.id })
    .filter(isRunnable)
    .map(({ spec }) => spec);
  const each = [service.spec?.task, (next ?? service.spec)?.task, ...live]
    .map(taskUse)
    .reduce(maxUse);
  const [tightest] = DIMENSIONS.filter((key) => each[key] > 0 && allowed[key] < Infinity)
    .map((key) => ({ key, free: Math.floor((allowed[key] - used[key]) / each[key]) }))
    .sort((a, b) => a.free - b.free);
  return (
    tightest && {
      replicas: replicasWithin(service, replicas, Math.max(0, tightest.free)),
      cause: 'stack-limit',
      message: `stack ${stack} is limited to ${formatAmount(tightest.key, allowed)}. An admin can raise the limit with "swarmctl stack limits set ${stack}".`,
    }
  );
}

/** The count that `free` more tasks allow. A canary policy reserves some of them. */
function replicasWithin({ spec }: Service, replicas: number, free: number): number {
  if (!spec?.canary) return replicas + free;
  const tasks = (count: number) => count + peakCanaryReplicas(withReplicas(spec, count));
  const budget = tasks(replicas) + free;
  let count = Math.min(replicas + free, Math.max(replicas, spec.autoscale?.max ?? 0));
  while (tasks(count) > budget) count--;
  return count;
}

/** Halves the step until it fits the limits on all tasks together. */
function clusterCeiling(
  tx: ReadTx,
  { id, spec }: Service,
  replicas: number,
  wanted: number,
): Ceiling | undefined {
  if (!spec) return undefined;
  const before = new Map([...totalsOverLimits(tx, id, spec)].map((one) => [one.key, one.amount]));
  let ceiling: Ceiling | undefined;
  for (let count = wanted; count > replicas; count = ceiling.replicas) {
    const over = [...totalsOverLimits(tx, id, withReplicas(spec, count))].find(
      ({ key, amount }) => amount !== before.get(key),
    );
    if (!over) break;
    const halved = Math.floor((replicas + count) / 2);
    ceiling = { replicas: halved, cause: 'unschedulable', message: over.error.message };
  }
  return ceiling;
}
