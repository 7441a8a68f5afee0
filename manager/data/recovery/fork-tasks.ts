import { groupBy } from '../../../common/base/group-by.ts';
import { type Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskState, TaskStatus } from '../../../proto/gen/swarm/types.ts';
import { isJob, modeOf } from '../../model/specs/modes.ts';
import { byAge, hasEnded, isRunnable, isRunning } from '../../model/tasks/tasks.ts';

/**
 * A service's tasks in the recovered cluster. Slots keep their numbers, which name their data, and
 * their specs, since a failed update may be the reason for an old one. Finished work is not repeated.
 */
export function forkTasks(service: Service, tasks: readonly Task[], now: Date): Task[] {
  if (modeOf(service) === 'global') return [];
  if (isJob(service)) return tasks.map((task) => orphaned(task, now));
  const slots = groupBy(tasks.toSorted(byAge), ({ slot, canary }) => `${slot}/${canary?.id}`);
  return [...slots.values()].flatMap((slot) => {
    const live = slot.filter((task) => isRunnable(task) && !hasEnded(task));
    const current = live.find(isRunning) ?? live[0];
    return current ? [unplaced(current, now)] : slot.map((task) => orphaned(task, now));
  });
}

/** No restart, so the restart policy does not apply. */
function unplaced(task: Task, now: Date): Task {
  const { id, meta, serviceId, slot, logicalTime, specVersion } = task;
  const { spec, serviceAnnotations, endpoint, logDriver, canary } = task;
  return {
    ...Task.fromPartial({ id, serviceId, slot, logicalTime, specVersion }),
    meta: meta && { ...meta, createdAt: now, updatedAt: now },
    spec,
    serviceAnnotations,
    endpoint,
    logDriver,
    canary,
    desiredState: TaskState.RUNNING,
    status: statusOf(TaskState.NEW, 'created', now),
  };
}

function orphaned(task: Task, now: Date): Task {
  if (hasEnded(task) || !task.nodeId) return task;
  return { ...task, status: statusOf(TaskState.ORPHANED, 'orphaned: its cluster was lost', now) };
}

function statusOf(state: TaskState, message: string, now: Date): TaskStatus {
  return TaskStatus.fromPartial({ state, message, timestamp: now, appliedAt: now });
}
