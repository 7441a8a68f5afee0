import type { Task } from '../../../proto/gen/swarm/objects.ts';
import type { ReadTx } from '../../store/types.ts';
import { nodeName } from '../nodes/node-name.ts';

/** The name of a task: its own, or `<service>.<slot, or node id when global>.<task id>`. */
export function taskName(task: Task): string {
  if (task.annotations?.name) return task.annotations.name;
  return `${task.serviceAnnotations?.name ?? ''}.${task.slot || task.nodeId}.${task.id}`;
}

/** For messages. Of a task that only attaches a container to a network, people know the container. */
export function describeTask(tx: ReadTx, task: Task): string {
  const runtime = task.spec?.runtime;
  if (runtime?.$case !== 'attachment') return `task ${taskName(task)}`;
  const host = nodeName(tx, task.nodeId);
  return `container ${runtime.attachment.containerId.slice(0, 12)} on node ${host}`;
}
