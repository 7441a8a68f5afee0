import type { Steps } from '../../../../common/async/time-slices.ts';
import type { Task } from '../../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import { isInvalid } from '../../../model/nodes/nodes.ts';
import { isGlobal, isJob, replicasOf } from '../../../model/specs/modes.ts';
import { hasSucceeded } from '../../../model/tasks/reason.ts';
import { isExhausted } from '../../../model/tasks/restart-policy.ts';
import { hasEnded, stateOf } from '../../../model/tasks/tasks.ts';
import type { Plan } from '../plan.ts';
import { placementOf } from '../restart.ts';
import { mustWait, type StartTimes } from '../start-times.ts';
import { mayRestartOn } from './global.ts';

/** Shuts down the tasks of a stopped service. The completions of a job still count afterwards. */
export function* stopTasks(plan: Plan): Steps {
  for (const key of plan.slots.keys()) {
    const isDone = (task: Task) => isJob(plan.service) && hasSucceeded(task);
    const runnable = plan.runnable(key).filter((task) => !isDone(task));
    // The newest task carries the slot's mark, even if it is a failed successor of the running one.
    const newest = runnable.length > 0 ? (plan.slots.get(key) ?? []).slice(-1) : [];
    for (const task of new Set([...newest, ...runnable])) plan.stop(task);
    yield;
  }
}

/** Refills the slots that a stop emptied: their numbers name their data, and need not be the lowest. */
export function* resumeSlots(plan: Plan, starts: StartTimes): Steps {
  const isStopped = (task: Task) => task.wasStopped && task.desiredState === TaskState.SHUTDOWN;
  if (!plan.view.tasks.some(isStopped)) return;
  const stopped: { readonly last: Task; readonly tasks: Task[] }[] = [];
  let free = replicasOf(plan.service.spec) ?? Infinity;
  for (const [key, tasks] of plan.slots) {
    const last = tasks.at(-1);
    if (plan.runnable(key).length > 0 || isExhausted(tasks)) free--;
    else if (last && isStopped(last)) stopped.push({ last, tasks });
    yield;
  }
  for (const { last, tasks } of stopped.sort((a, b) => a.last.slot - b.last.slot)) {
    const place = placementOf(plan, last);
    if (free-- <= 0) for (const task of tasks) plan.desire(task, TaskState.REMOVE);
    else if (!isGlobal(plan.service) || mayRestartOn(plan, place)) {
      const waits = tasks.some((task) => mustWait(plan, task));
      starts.set(plan.create(place, waits ? TaskState.READY : TaskState.RUNNING).id, plan.view.now);
    }
    yield;
  }
}

/** The task of a one-off job is stored with the job, and never replaced. */
export function settleOneOff(plan: Plan): void {
  for (const task of plan.view.tasks) {
    if (stateOf(task) === TaskState.COMPLETE) continue;
    if (hasEnded(task) || (task.nodeId !== '' && isInvalid(plan.nodeOf(task))))
      plan.desire(task, TaskState.SHUTDOWN);
  }
}
