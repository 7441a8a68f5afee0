import type { Steps } from '../../../../common/async/time-slices.ts';
import type { Task } from '../../../../proto/gen/swarm/objects.ts';
import { NodeState, TaskState } from '../../../../proto/gen/swarm/types.ts';
import { supportsLevel } from '../../../model/nodes/cluster-level.ts';
import { isUpdatePaused, isUpdating } from '../../../model/releases/facts.ts';
import { isOfThisUpdate } from '../../../model/services/dirty.ts';
import { budgetLeft } from '../../../model/services/update-config.ts';
import {
  endedByItself,
  hasEnded,
  isRunning,
  isUnplaced,
  stateOf,
} from '../../../model/tasks/tasks.ts';
import type { Plan } from '../plan.ts';
import { isBeingReplaced } from '../restart.ts';
import { type StartTimes, startTime } from '../start-times.ts';
import { needsOldAddress } from './update-placement.ts';

/**
 * A stop-first update creates each successor as a prepared task: it gets its addresses, node, image
 * and container while the old task runs. A prepared task that fails costs the service nothing.
 */

const PREPARED_TASKS_FEATURE_LEVEL = 3;

/** An older leader would start a prepared task beside its predecessor. */
export function supportsPreparedTasks(plan: Plan): boolean {
  return plan.view.read((tx) => supportsLevel(tx, PREPARED_TASKS_FEATURE_LEVEL));
}

/** Hands slots over to their prepared tasks. Comes after the update has acted on failures. */
export function* advancePreparedTasks(plan: Plan, starts: StartTimes): Steps {
  let retryBudget: number | undefined;
  for (const key of plan.slots.keys()) {
    yield;
    const runnable = plan.runnable(key);
    const next = runnable.findLast(({ prepared }) => prepared);
    if (!next || hasEnded(next)) continue;
    const old = runnable.filter((task) => task !== next);
    if (old.length === 0) handOver(plan, starts, next, old);
    else if (isBeingReplaced(plan, next)) plan.desire(next, TaskState.SHUTDOWN);
    else if (isUpdatePaused(plan.service) && !old.every(isUnplaced)) {
      // An unplaced prepared task stays, since its error explains the pause.
      if (stateOf(next) === TaskState.READY) plan.desire(next, TaskState.SHUTDOWN);
    } else if (isReady(plan, starts, next) || (yield* needsOldAddress(plan, next, old))) {
      if (isRetry(plan, key)) {
        retryBudget ??= budgetLeft(plan.service, yield* startingSlots(plan));
        if (old.some(isRunning) && retryBudget-- <= 0) continue;
      }
      handOver(plan, starts, next, old);
    }
  }
}

function isReady(plan: Plan, starts: StartTimes, task: Task): boolean {
  if (stateOf(task) !== TaskState.READY) return false;
  if (plan.nodeOf(task)?.status?.state !== NodeState.READY) return false;
  const due = startTime(plan, starts, task);
  if (due > plan.view.now) plan.wake(due);
  return due <= plan.view.now;
}

/** The update has moved past such slots. All become ready together when a missing image appears. */
function isRetry({ service, slots }: Plan, key: string): boolean {
  const hasFailed = (task: Task) => isOfThisUpdate(service, task) && endedByItself(task);
  return !isUpdating(service) || (slots.get(key) ?? []).some(hasFailed);
}

function* startingSlots(plan: Plan): Steps<number> {
  let count = 0;
  for (const key of plan.slots.keys()) {
    const [task, sibling] = plan.runnable(key);
    if (task && !sibling && !isRunning(task) && !isUnplaced(task)) count++;
    yield;
  }
  return count;
}

function handOver(plan: Plan, starts: StartTimes, next: Task, old: readonly Task[]): void {
  for (const task of old) plan.desire(task, TaskState.SHUTDOWN);
  plan.promote(next);
  starts.set(next.id, plan.view.now);
}
