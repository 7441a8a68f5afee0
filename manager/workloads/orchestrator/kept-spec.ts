import type { Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskReason, TaskState } from '../../../proto/gen/swarm/types.ts';
import { isInvalid } from '../../model/nodes/nodes.ts';
import { isUnproven } from '../../model/routes/response-check.ts';
import { isDirty } from '../../model/services/dirty.ts';
import { awaitsUpdate, slotKey } from '../../model/services/slots.ts';
import { isUpdating, monitorMs } from '../../model/services/update-config.ts';
import { isJob } from '../../model/specs/modes.ts';
import { reasonOf } from '../../model/tasks/reason.ts';
import { isRunnable, isRunning, stateOf } from '../../model/tasks/tasks.ts';
import { dataMounts } from '../../model/volumes/local-volumes.ts';
import type { Placement, Plan } from './plan.ts';

/**
 * Gives the restart of a task that an update has not replaced the task's own spec: the service's
 * spec may be the reason why the task is still there.
 */
export function withKeptSpec(plan: Plan, task: Task, place: Placement): Placement {
  if (!keepsSpec(plan, task)) return place;
  const sources = new Set(dataMounts(plan.service.spec?.task).map(({ source }) => source));
  if (dataMounts(task.spec).every(({ source }) => sources.has(source)))
    return { ...place, like: task };
  // The service may have no volume policy left that would lead the restart to this data.
  return isInvalid(plan.nodeOf(task)) ? place : { ...place, nodeId: task.nodeId, like: task };
}

function keepsSpec(plan: Plan, task: Task): boolean {
  const { service, view } = plan;
  const key = slotKey(service, task);
  if (!service.spec || isJob(service) || task.prepared || reasonOf(task) === TaskReason.MISPLACED)
    return false;
  if (!isDirty(service, task, plan.nodeOf(task))) return false;
  if (!awaitsUpdate(service, task, () => plan.slots.get(key) ?? [])) return false;
  if (view.removedReferences({ ...service.spec, task: task.spec }).length > 0) return false;
  const isAlone = plan.runnable(key).every(({ id }) => id === task.id);
  const mayAdvance = isUpdating(service) || stateOf(task) === TaskState.REJECTED;
  return !(isAlone && mayAdvance && isSpecProven(plan));
}

/** A lost node restarts many tasks in one plan. */
const proven = new WeakMap<Plan, boolean>();

/** A task with the service's spec has outlived the monitor period. */
function isSpecProven(plan: Plan): boolean {
  const { service, view } = plan;
  const proves = (task: Task) =>
    task.specVersion?.index === service.specVersion?.index &&
    isRunnable(task) &&
    isRunning(task) &&
    !isUnproven(task) &&
    plan.stateSince(task) + monitorMs(service) <= view.now;
  const isProven = proven.get(plan) ?? view.tasks.some(proves);
  proven.set(plan, isProven);
  return isProven;
}
