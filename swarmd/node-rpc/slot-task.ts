import type { Task } from '../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../proto/gen/swarm/types.ts';

/**
 * The task whose container a slot's name means. A lost node cannot report the end of its task, so a task
 * that was told to stop counts only while its node is up and the slot has not moved.
 */
export function currentTask(
  slot: readonly Task[],
  isUp: (nodeId: string) => boolean,
): Task | undefined {
  const wanted = slot.filter(({ desiredState }) => desiredState <= TaskState.COMPLETE);
  const stopping = slot.filter(
    ({ nodeId }) => isUp(nodeId) && wanted.every((next) => next.nodeId === nodeId),
  );
  const stableFirst = wanted.toSorted(
    (a, b) => Number(Boolean(a.canary)) - Number(Boolean(b.canary)),
  );
  const isIn = (state: TaskState) => (task: Task) =>
    task.status?.state === state && Boolean(task.status.container?.containerId);
  return (
    stableFirst.find(isIn(TaskState.RUNNING)) ??
    stopping.find(isIn(TaskState.RUNNING)) ??
    stableFirst.find(isIn(TaskState.STARTING))
  );
}
