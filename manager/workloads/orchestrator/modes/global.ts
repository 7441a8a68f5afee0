import type { Steps } from '../../../../common/async/time-slices.ts';
import type { Node, Task } from '../../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import { acceptsTasks, isInvalid, keepsTasks } from '../../../model/nodes/nodes.ts';
import { satisfies } from '../../../model/nodes/satisfies.ts';
import { rolloutOf } from '../../../model/releases/facts.ts';
import { awaitsUpdate } from '../../../model/services/slots.ts';
import { isExhausted } from '../../../model/tasks/restart-policy.ts';
import { isRunnable, isRunning } from '../../../model/tasks/tasks.ts';
import { hasDependencies } from '../dependency-wait.ts';
import type { Placement, Plan } from '../plan.ts';

/** One task on every node that takes part, none elsewhere. */
export function* spreadGlobally(plan: Plan): Steps {
  const { view, service } = plan;
  let isServed: boolean | undefined;
  for (const key of plan.slots.keys()) {
    yield;
    const node = view.node(key);
    if (node && keepsTasks(service, node)) continue;
    if (node && plan.runnable(key).some((task) => isExcludedByUpdate(plan, task, node))) {
      // The new constraints may be a typo, so they take effect once a task runs under them.
      isServed ??= runsOnEligibleNode(plan);
      if (!isServed) continue;
    }
    for (const task of plan.runnable(key)) plan.desire(task, TaskState.SHUTDOWN);
  }
  for (const node of view.nodes()) {
    yield;
    if (!acceptsTasks(service, node)) continue;
    const slot = plan.slots.get(node.id) ?? [];
    if (plan.runnable(node.id).length > 0 || isExhausted(slot)) continue;
    const waits = slot.length > 0 && hasDependencies(plan);
    plan.create({ slot: 0, nodeId: node.id }, waits ? TaskState.READY : TaskState.RUNNING);
  }
}

function isExcludedByUpdate({ service, slots }: Plan, task: Task, node: Node): boolean {
  if (isInvalid(node) || !satisfies(node, task.spec?.placement?.constraints ?? [])) return false;
  return !rolloutOf(service) || awaitsUpdate(service, task, () => slots.get(node.id) ?? []);
}

function runsOnEligibleNode(plan: Plan): boolean {
  return plan.view.tasks.some((task) => {
    const node = isRunnable(task) && isRunning(task) && plan.nodeOf(task);
    return node && keepsTasks(plan.service, node);
  });
}

/** A paused node keeps its task, and does not get another when that ends. */
export function mayRestartOn(plan: Plan, { nodeId, like }: Placement): boolean {
  const node = plan.view.node(nodeId);
  const { service } = plan;
  const spec = like && service.spec ? { ...service.spec, task: like.spec } : service.spec;
  return node !== undefined && acceptsTasks({ ...service, spec }, node);
}
