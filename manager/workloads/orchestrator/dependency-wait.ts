// Holds a replacement task at READY while a service that it depends on is starting. A deploy orders the first start.

import { dependencyWaitText } from '../../../common/workloads/tasks/errors.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { type Dependency, dependenciesOf, dependencyWait } from '../../model/dependencies.ts';
import { isDirty } from '../../model/services/dirty.ts';
import { slotKey } from '../../model/services/slots.ts';
import { stateOf } from '../../model/tasks/tasks.ts';
import type { Plan } from './plan.ts';

/** Only a change of the service's own tasks wakes its reconciliation. */
const RECHECK_MS = 500;

/** A lost node restarts many tasks in one plan. */
const known = new WeakMap<Plan, readonly Dependency[]>();

function dependencies(plan: Plan): readonly Dependency[] {
  const found = known.get(plan) ?? plan.view.read((tx) => dependenciesOf(tx, plan.service));
  known.set(plan, found);
  return found;
}

export function hasDependencies(plan: Plan): boolean {
  return dependencies(plan).length > 0;
}

/** For a task that is due to start. */
export function awaitsDependency(plan: Plan, task: Task): boolean {
  const { service, view } = plan;
  const slot = plan.slots.get(slotKey(service, task)) ?? [];
  const replaced = slot[slot.findIndex(({ id }) => id === task.id) - 1];
  if (!replaced || task.replaces || !hasDependencies(plan)) return false;
  const isUpdate = isDirty(service, replaced, undefined) && !isDirty(service, task, undefined);
  if (isUpdate) return false;
  // It may wait long for a node, and what counts is how the dependencies stand then.
  if (stateOf(task) < TaskState.READY) return true;
  const waitedMs = view.now - Math.max(plan.stateSince(task), view.ledSince);
  const wait = view
    .read((tx) =>
      dependencies(plan).map((one) => dependencyWait(tx, one, { replaced, now: view.wallTime })),
    )
    .find((one) => one && waitedMs < one.timeoutMs);
  if (!wait) return false;
  const message = dependencyWaitText(wait.name, wait.timeoutMs);
  if (task.status?.message !== message) plan.noteWait(task, wait.name, message);
  plan.wake(view.now + RECHECK_MS);
  return true;
}
