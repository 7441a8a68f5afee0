import { type TemplateScope, taskScope } from '../../../common/workloads/tasks/template.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import type { NodeDescription } from '../../../proto/gen/swarm/types.ts';

/** The node as templates and labels show it. */
export interface TaskNode {
  readonly id: string;
  readonly description: NodeDescription | undefined;
}

/** `<service>.<slot>.<task id>`, with the node's id for the slot of a global service. */
export function taskName(task: Task): string {
  if (task.annotations?.name) return task.annotations.name;
  return `${task.serviceAnnotations?.name ?? ''}.${slotOf(task)}.${task.id}`;
}

function slotOf(task: Task): string {
  return task.slot > 0 ? `${task.slot}` : task.nodeId;
}

/** What the placeholders of a task's spec may refer to, with one budget for all of them. */
export function templateScope(task: Task, node: TaskNode): TemplateScope {
  return taskScope({ ...task, name: taskName(task) }, node);
}

/** The labels that say whose container it is; they win over those of users. */
export function systemLabels(task: Task): Record<string, string> {
  return {
    'com.docker.swarm.task': '',
    'com.docker.swarm.task.id': task.id,
    'com.docker.swarm.task.name': taskName(task),
    'com.docker.swarm.node.id': task.nodeId,
    'com.docker.swarm.service.id': task.serviceId,
    'com.docker.swarm.service.name': task.serviceAnnotations?.name ?? '',
  };
}
