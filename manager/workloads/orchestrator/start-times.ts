import type { Steps } from '../../../common/async/time-slices.ts';
import { isForAnyPort } from '../../../common/workloads/tasks/listening.ts';
import type { ListenWait, Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { isDown } from '../../model/nodes/nodes.ts';
import { isUpdating } from '../../model/releases/facts.ts';
import { moveIn, slotKey } from '../../model/services/slots.ts';
import { listenTimeoutMs } from '../../model/services/update-config.ts';
import { hasHostPorts, targetStateOf } from '../../model/specs/modes.ts';
import { restartOf } from '../../model/tasks/restart-policy.ts';
import {
  endedByItself,
  isRunnable,
  mayBeRunning,
  stateOf,
  stopTimeoutMs,
} from '../../model/tasks/tasks.ts';
import { awaitsDependency } from './dependency-wait.ts';
import type { Plan } from './plan.ts';

/**
 * When tasks in desired state READY may start, by task id, on the monotonic clock. In memory
 * only: a new leader derives it from the task before.
 */
export type StartTimes = Map<string, number>;

/** Lets the tasks start whose delay is over, whose predecessors have stopped, and whose dependencies are up. */
export function* startTasks(plan: Plan, starts: StartTimes): Steps {
  const { now } = plan.view;
  for (const [key] of plan.slots) {
    yield;
    const runnable = plan.runnable(key);
    for (const task of runnable) {
      if (task.listenWait) extendWait(plan, task, task.listenWait);
      if (task.desiredState !== TaskState.READY || task.prepared || moveIn(runnable)?.next === task)
        continue;
      const due = startTime(plan, starts, task);
      if (due > now) plan.wake(due);
      else if (predecessorsStopped(plan, task, due) && !awaitsDependency(plan, task)) {
        plan.desire(task, targetStateOf(plan.service));
        starts.delete(task.id);
      }
    }
  }
}

/** A listen timeout is raised for a migration that is under way. */
function extendWait(plan: Plan, task: Task, wait: ListenWait): void {
  if (stateOf(task) >= TaskState.RUNNING || wait.timeoutMs === 0 || isForAnyPort(wait)) return;
  const timeoutMs = listenTimeoutMs(plan.service, wait.startupMs);
  if (timeoutMs > wait.timeoutMs)
    plan.actions.push({ kind: 'extend', taskId: task.id, listenWait: { ...wait, timeoutMs } });
}

/** Without a memory of it: the restart delay, unless the task before was stopped on purpose. */
export function startTime(plan: Plan, starts: StartTimes, task: Task): number {
  const known = starts.get(task.id);
  if (known !== undefined) return known;
  const slot = plan.slots.get(slotKey(plan.service, task)) ?? [];
  const before = slot[slot.findIndex(({ id }) => id === task.id) - 1];
  const delayed = before === undefined || endedByItself(before);
  const delayMs = delayed ? restartOf(task.spec?.restart).delayMs : 0;
  return plan.createdAt(task) + delayMs;
}

/** True when the container of `old` may still run on a node that can stop it. */
export function mustWait(plan: Plan, old: Task): boolean {
  return mayBeRunning(old) && !isDown(plan.nodeOf(old));
}

function predecessorsStopped(plan: Plan, task: Task, due: number): boolean {
  const { service, view } = plan;
  // In an update, a pending task may get the node of another slot's task, which still holds the port.
  const needsPort = isUpdating(service) && hasHostPorts(service);
  if (needsPort && stateOf(task) < TaskState.ASSIGNED) return false;
  const neighbours = needsPort ? view.read((tx) => tx.find('task', { nodeId: task.nodeId })) : [];
  const predecessors = [
    ...(plan.slots.get(slotKey(service, task)) ?? []),
    ...neighbours.filter(({ serviceId }) => serviceId === service.id),
  ];
  const running = predecessors.filter(
    (other) => other.id !== task.id && !isRunnable(other) && mustWait(plan, other),
  );
  if (running.length === 0) return true;
  const timeoutMs = Math.max(...running.map(stopTimeoutMs));
  // Such a task may have waited long for a node before its predecessor was told to stop.
  const readyAt = needsPort || task.replaces ? plan.stateSince(task) : 0;
  const until = Math.max(plan.watchedSince(task), readyAt, due) + timeoutMs;
  if (until > plan.view.now) plan.wake(until);
  return until <= plan.view.now;
}
