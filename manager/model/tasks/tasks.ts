import { longestTaskStopMs } from '../../../common/workloads/tasks/containers.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { taskTime } from './logical-time.ts';

/** An old task that does not stop holds up its successor this long, and not longer. */
const OLD_TASK_TIMEOUT_MS = 60_000;

const GRACE_DEFAULT_MS = 10_000;

export function stateOf(task: Task): TaskState {
  return task.status?.state ?? TaskState.NEW;
}

/** It is meant to run, now or later; a task of a job, to run to its end. */
export function isRunnable(task: Task): boolean {
  return task.desiredState <= TaskState.COMPLETE;
}

export function isRunning(task: Task): boolean {
  return stateOf(task) === TaskState.RUNNING;
}

/** The scheduler found no node for it, or the allocator no address. */
export function isUnplaced(task: Task): boolean {
  return isRunnable(task) && stateOf(task) < TaskState.ASSIGNED && Boolean(task.status?.err);
}

/** Its observed state will not change any more. */
export function hasEnded(task: Task): boolean {
  return stateOf(task) > TaskState.RUNNING;
}

/** It ended without having been told to. */
export function endedByItself(task: Task): boolean {
  const state = stateOf(task);
  return state === TaskState.COMPLETE || state === TaskState.FAILED || state === TaskState.REJECTED;
}

/** It has a node, and its container may be running there. */
export function mayBeRunning(task: Task): boolean {
  const state = stateOf(task);
  return state >= TaskState.ASSIGNED && state <= TaskState.RUNNING;
}

/** When the task entered its state, by the leader's clock where it is known. */
export function stateSince(task: Task): number {
  const { appliedAt, timestamp } = task.status ?? {};
  return (appliedAt ?? timestamp)?.getTime() ?? 0;
}

export function serviceIdsOf(tasks: Iterable<Task>): Set<string> {
  const ids = new Set<string>();
  for (const { serviceId } of tasks) ids.add(serviceId);
  return ids;
}

/** Oldest first; the id makes the order whole. */
export function byAge(a: Task, b: Task): number {
  return taskTime(a) - taskTime(b) || (a.id < b.id ? -1 : 1);
}

export function iterationOf(task: Task): number {
  return task.jobIteration?.index ?? 0;
}

export function stopTimeoutMs(task: Task): number {
  return Math.max(OLD_TASK_TIMEOUT_MS, longestTaskStopMs(task) + GRACE_DEFAULT_MS);
}

/** A task that occupies its node: it is wanted there and has not ended. */
export function occupies(task: Task): boolean {
  return mayBeRunning(task) && isRunnable(task);
}

export function lifetime(task: Task): number {
  return stateSince(task) - (task.meta?.createdAt?.getTime() ?? 0);
}
