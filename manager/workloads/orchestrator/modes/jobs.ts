import type { Steps } from '../../../../common/async/time-slices.ts';
import type { Task } from '../../../../proto/gen/swarm/objects.ts';
import { NodeState, TaskState } from '../../../../proto/gen/swarm/types.ts';
import { acceptsTasks } from '../../../model/nodes/nodes.ts';
import { isComplete, latestIteration } from '../../../model/services/jobs.ts';
import { isExhausted } from '../../../model/tasks/restart-policy.ts';
import { hasEnded, isRunnable, iterationOf } from '../../../model/tasks/tasks.ts';
import type { Plan } from '../plan.ts';
import { restartTasks } from '../restart.ts';
import type { StartTimes } from '../start-times.ts';
import { mayRestartOn } from './global.ts';

/**
 * Runs a job until it has completed as often as it is to, some at a time. A slot that failed is
 * under way until its restart policy gives up, and keeps its place then: a job that cannot succeed
 * stands still, for somebody to look at.
 */
export function* runReplicatedJob(plan: Plan, starts: StartTimes): Steps {
  const mode = plan.service.spec?.mode;
  if (mode?.$case !== 'replicatedJob') return;
  yield* removeOtherIterations(plan);
  yield* restartTasks(plan, starts);
  const { totalCompletions, maxConcurrent } = mode.replicatedJob;
  const completed = yield* count(plan, isComplete);
  const underWay = yield* count(plan, (tasks) => !isComplete(tasks) && isTaken(tasks));
  const missing = Math.min(maxConcurrent - underWay, totalCompletions - completed - underWay);
  const allowed = plan.allowedSlots(missing);
  for (let slot = 0, added = 0; added < allowed; slot++) {
    yield;
    const tasks = plan.slots.get(`${slot}`) ?? [];
    if (isComplete(tasks) || isTaken(tasks)) continue;
    plan.create({ slot, nodeId: '' }, TaskState.COMPLETE);
    added++;
  }
}

/** Runs a job to completion once on every node that can take it. */
export function* runGlobalJob(plan: Plan, starts: StartTimes): Steps {
  yield* removeOtherIterations(plan);
  for (const key of plan.slots.keys()) {
    yield;
    const node = plan.view.node(key);
    if (node && acceptsTasks(plan.service, node)) continue;
    for (const task of plan.runnable(key)) {
      if (!hasEnded(task)) plan.desire(task, TaskState.SHUTDOWN);
    }
  }
  yield* restartTasks(plan, starts, (place) => mayRestartOn(plan, place));
  for (const node of plan.view.nodes()) {
    yield;
    if (node.status?.state !== NodeState.READY || !acceptsTasks(plan.service, node)) continue;
    const tasks = plan.slots.get(node.id) ?? [];
    if (isComplete(tasks) || isTaken(tasks)) continue;
    plan.create({ slot: 0, nodeId: node.id }, TaskState.COMPLETE);
  }
}

/** Every update of a job is a new run: the tasks of the one before count for nothing. */
function* removeOtherIterations(plan: Plan): Steps {
  const iteration = latestIteration(plan.service);
  const isCurrent = (task: Task) => iterationOf(task) === iteration;
  for (const [key, tasks] of plan.slots) {
    for (const task of tasks) if (!isCurrent(task)) plan.desire(task, TaskState.REMOVE);
    plan.slots.set(key, tasks.filter(isCurrent));
    yield;
  }
}

function isTaken(tasks: readonly Task[]): boolean {
  return tasks.some(isRunnable) || isExhausted(tasks);
}

function* count(plan: Plan, counts: (tasks: readonly Task[]) => boolean): Steps<number> {
  let slots = 0;
  for (const tasks of plan.slots.values()) {
    if (counts(tasks)) slots++;
    yield;
  }
  return slots;
}
