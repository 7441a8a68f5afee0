import type { LogSelector } from '../../../proto/gen/swarm/logs.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import { ONE_OFF_LABEL } from '../../api/stacks/commands.ts';
import { PRE_START_LABEL, STACK_LABEL } from '../../api/stacks/stack.ts';

/** What selects and labels a task's log, also after the task and its service are gone. */
export interface TaskIdentity {
  readonly taskId: string;
  readonly nodeId: string;
  readonly serviceId: string;
  readonly serviceName: string;
  readonly slot: number;
  /** From a label, so it selects and never authorizes. */
  readonly stack: string;
  /** The name of the service that this is a pre-start step or a one-off job of. */
  readonly parent: string;
  /** The stack that owns the service. Empty for the admins, and if unknown. */
  readonly owner: string;
}

export function identityOf(task: Task): TaskIdentity {
  const { name = '', labels = {} } = task.serviceAnnotations ?? {};
  const { id: taskId, nodeId, serviceId, slot, owner = '' } = task;
  return { taskId, nodeId, serviceId, serviceName: name, slot, owner, ...membershipOf(labels) };
}

export function membershipOf(
  labels: Readonly<Record<string, string>>,
): Pick<TaskIdentity, 'stack' | 'parent'> {
  const parent = labels[PRE_START_LABEL] ?? labels[ONE_OFF_LABEL] ?? '';
  return { stack: labels[STACK_LABEL] ?? '', parent };
}

export function selectsTask(selector: LogSelector, task: TaskIdentity): boolean {
  return (
    selector.taskIds.includes(task.taskId) ||
    selector.nodeIds.includes(task.nodeId) ||
    (task.serviceId !== '' && selector.serviceIds.includes(task.serviceId)) ||
    matchesSearch(selector, task)
  );
}

function matchesSearch({ search }: LogSelector, task: TaskIdentity): boolean {
  if (!search) return false;
  const { stack, names, taskPrefix } = search;
  if (taskPrefix) return task.taskId.startsWith(taskPrefix);
  if (!stack) return names.includes(task.serviceName);
  if (task.stack !== stack || (task.owner || stack) !== stack) return false;
  return names.length === 0 || names.includes(task.parent || task.serviceName);
}
