import type { Caller } from '../../common/api/access/roles.ts';
import { parseApiSocket } from '../../common/workloads/options/api-socket.ts';
import { activeOptions, optionValues } from '../../common/workloads/options/labels.ts';
import { containersIn } from '../../common/workloads/tasks/containers.ts';
import type { Task } from '../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../proto/gen/swarm/types.ts';

/** The caller on the API socket of a stored task; undefined if `nodeId` may not use that socket. */
export function taskCaller(task: Task | undefined, nodeId: string): Caller | undefined {
  if (task?.nodeId !== nodeId || !isLive(task)) return undefined;
  // Admission gives all containers with a socket the same role.
  const container = containersIn(task.spec).find((one) =>
    activeOptions(one).includes('api-socket'),
  );
  if (!container) return undefined;
  const [value = ''] = optionValues(container.labels, 'api-socket');
  const Name = `service:${task.serviceAnnotations?.name ?? task.serviceId}`;
  return { Name, ...parseApiSocket(value), Via: 'service' };
}

/** The desired state counts too: a node could keep a role forever by never reporting the task's end. */
function isLive({ desiredState, status }: Task): boolean {
  const isWanted = desiredState === TaskState.RUNNING || desiredState === TaskState.COMPLETE;
  return isWanted && (status?.state ?? TaskState.NEW) <= TaskState.RUNNING;
}
