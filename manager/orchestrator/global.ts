import type { Steps } from '../../common/async/time-slices.ts';
import { TaskState } from '../../proto/gen/swarm/types.ts';
import { acceptsTasks, keepsTasks } from '../model/nodes.ts';
import { isExhausted } from '../model/restart-policy.ts';
import type { Placement, Plan } from './plan.ts';

/** One task on every node that takes part, none elsewhere. */
export function* spreadGlobally(plan: Plan): Steps {
  const { view, service } = plan;
  for (const key of plan.slots.keys()) {
    yield;
    const node = view.node(key);
    if (node && keepsTasks(service, node)) continue;
    for (const task of plan.runnable(key)) plan.desire(task, TaskState.SHUTDOWN);
  }
  for (const node of view.nodes()) {
    yield;
    if (!acceptsTasks(service, node)) continue;
    const slot = plan.slots.get(node.id) ?? [];
    if (plan.runnable(node.id).length > 0 || isExhausted(slot)) continue;
    plan.create({ slot: 0, nodeId: node.id }, TaskState.RUNNING);
  }
}

/** A paused node keeps its task, and does not get another when that ends. */
export function mayRestartOn(plan: Plan, { nodeId }: Placement): boolean {
  const node = plan.view.node(nodeId);
  return node !== undefined && acceptsTasks(plan.service, node);
}
