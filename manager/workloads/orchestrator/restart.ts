import type { Steps } from '../../../common/async/time-slices.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import {
  UpdateConfig_UpdateOrder as Order,
  TaskReason,
  TaskState,
} from '../../../proto/gen/swarm/types.ts';
import { isDown, isInvalid } from '../../model/nodes/nodes.ts';
import { isUpdatePaused, isUpdating } from '../../model/releases/facts.ts';
import { isUnproven } from '../../model/routes/response-check.ts';
import { isDirty } from '../../model/services/dirty.ts';
import { awaitsUpdate, slotKey } from '../../model/services/slots.ts';
import { monitorMs } from '../../model/services/update-config.ts';
import { defaultOrderOf } from '../../model/services/update-order.ts';
import { isGlobal, isJob, targetStateOf } from '../../model/specs/modes.ts';
import { hasSucceeded, reasonOf } from '../../model/tasks/reason.ts';
import { mayRestart, restartOf } from '../../model/tasks/restart-policy.ts';
import { hasEnded, isRunnable, isRunning, stateOf } from '../../model/tasks/tasks.ts';
import { mustStopFirst, serviceVolumes } from '../../model/volumes/local-volumes.ts';
import { keepsDataOf } from '../releases/fallback.ts';
import { hasDependencies } from './dependency-wait.ts';
import { mayComplete, yieldsToOneShot } from './one-shot.ts';
import type { Placement, Plan } from './plan.ts';
import { mustWait, type StartTimes, startTime } from './start-times.ts';

/**
 * Replaces the tasks that ended and those whose node is lost to them, as the restart policy says.
 * `mayPlace` tells whether a slot can have another task (the node of a global service may refuse).
 */
export function* restartTasks(
  plan: Plan,
  starts: StartTimes,
  mayPlace: (place: Placement) => boolean = () => true,
): Steps {
  for (const key of [...plan.slots.keys()]) {
    for (const task of plan.runnable(key)) restartTask(plan, starts, key, task, mayPlace);
    yield;
  }
}

function restartTask(
  plan: Plan,
  starts: StartTimes,
  key: string,
  task: Task,
  mayPlace: (place: Placement) => boolean,
): void {
  const { now } = plan.view;
  const lost = task.nodeId !== '' && isInvalid(plan.nodeOf(task));
  if (!hasEnded(task) && !lost) return;
  if (isJob(plan.service) && hasSucceeded(task)) return;
  const siblings = plan.runnable(key).filter(({ id }) => id !== task.id);
  if (hasEnded(task) && task.desiredState === TaskState.READY) {
    // It failed while it waited for its turn: the turn of the next is not before its own.
    const due = startTime(plan, starts, task);
    if (due > now) {
      plan.wake(due);
      return;
    }
  }
  if (!hasEnded(task) && startsFirst(plan, task)) {
    move(plan, starts, task, siblings, mayPlace);
    return;
  }

  const history = plan.slots.get(key) ?? [];
  plan.desire(task, TaskState.SHUTDOWN);
  const prepared = task.prepared && siblings.length > 0;
  const place = { ...restartPlacement(plan, task), prepared };
  if (!mayRestart(task, history) || !mayPlace(place)) return;
  const mayJoin = place.like
    ? siblings.every(
        (sibling) => isPendingSuccessor(plan, sibling) && !yieldsToOneShot(task, sibling),
      )
    : siblings.length === 0 || replaceBeside(plan, task, siblings);
  if (!mayJoin) return;
  // The delay is for tasks that crash, not for those that their node stopped for a host shutdown.
  const isDelayed = hasEnded(task) && stateOf(task) !== TaskState.SHUTDOWN;
  const delayMs = isDelayed ? restartOf(task.spec?.restart).delayMs : 0;
  const waits = prepared || delayMs > 0 || mustWait(plan, task) || hasDependencies(plan);
  const replacement = plan.create(place, waits ? TaskState.READY : targetStateOf(plan.service));
  starts.set(replacement.id, now + delayMs);
  if (waits) plan.wake(now + delayMs);
}

/** A drained node gives its tasks time to be replaced first, if updates of the service do so too. */
function startsFirst(plan: Plan, task: Task): boolean {
  const { spec } = plan.service;
  if ((spec?.update?.order ?? defaultOrderOf(spec)) !== Order.START_FIRST) return false;
  if (mustStopFirst(plan.service)) return false;
  // The replacement could not run before the volume has moved, so the node would never be empty.
  if (serviceVolumes(plan.service).some(({ hasManyWriters }) => hasManyWriters)) return false;
  return stateOf(task) === TaskState.RUNNING && !isDown(plan.nodeOf(task));
}

function move(
  plan: Plan,
  starts: StartTimes,
  task: Task,
  siblings: readonly Task[],
  mayPlace: (place: Placement) => boolean,
): void {
  const elsewhere = siblings.filter((sibling) => sibling.nodeId !== task.nodeId);
  if (elsewhere.some((sibling) => stateOf(sibling) === TaskState.RUNNING)) {
    plan.desire(task, TaskState.SHUTDOWN);
  } else if (siblings.length === 0 && mayPlace(placementOf(plan, task))) {
    const replacement = plan.create(restartPlacement(plan, task), TaskState.RUNNING);
    starts.set(replacement.id, plan.view.now);
  } else if (!mayPlace(placementOf(plan, task))) plan.desire(task, TaskState.SHUTDOWN);
}

/**
 * Of two tasks in a slot one is being replaced by the other. If it is the new one that ended, it is
 * tried again while the update is not halted; the old one goes on meanwhile.
 */
function replaceBeside(plan: Plan, task: Task, siblings: readonly Task[]): boolean {
  // Another attempt after bad responses would fail more of the clients' requests.
  if (isUpdatePaused(plan.service) || reasonOf(task) === TaskReason.BAD_RESPONSES) return false;
  return (
    !isBeingReplaced(plan, task) && siblings.every((sibling) => isBeingReplaced(plan, sibling))
  );
}

/** An update's new task that may yet fail, so the old one is restarted beside it. */
function isPendingSuccessor(plan: Plan, task: Task): boolean {
  if (task.prepared) return true;
  if (task.replaces || isRunning(task) || mustStopFirst(plan.service)) return false;
  return !isBeingReplaced(plan, task);
}

/** It is to be replaced: its spec is not the service's any more, or it must leave its node. */
export function isBeingReplaced(plan: Plan, task: Task): boolean {
  const node = plan.nodeOf(task);
  return isDirty(plan.service, task, node) || (task.nodeId !== '' && isInvalid(node));
}

/** Where a successor goes: anywhere with the same number, or for a global service the same node. */
export function placementOf(plan: Plan, task: Task): Placement {
  return { slot: task.slot, nodeId: isGlobal(plan.service) ? task.nodeId : '' };
}

/** For a successor that no update asked for. */
export function restartPlacement(plan: Plan, task: Task): Placement {
  return withKeptSpec(plan, task, placementOf(plan, task));
}

/**
 * Gives the restart of a task that an update has not replaced the task's own spec: the service's
 * spec may be the reason why the task is still there.
 */
function withKeptSpec(plan: Plan, task: Task, place: Placement): Placement {
  if (!keepsSpec(plan, task)) return place;
  if (keepsDataOf(plan.service, task.spec)) return { ...place, like: task };
  return isInvalid(plan.nodeOf(task)) ? place : { ...place, nodeId: task.nodeId, like: task };
}

function keepsSpec(plan: Plan, task: Task): boolean {
  const { service, view } = plan;
  const key = slotKey(service, task);
  if (!service.spec || isJob(service) || task.prepared || reasonOf(task) === TaskReason.MISPLACED)
    return false;
  if (!isDirty(service, task, plan.nodeOf(task))) return false;
  if (!awaitsUpdate(service, task, () => plan.slots.get(key) ?? [])) return false;
  if (view.removedReferences({ ...service.spec, task: task.spec }).length > 0) return false;
  const isAlone = plan.runnable(key).every(({ id }) => id === task.id);
  const mayAdvance = isUpdating(service) || stateOf(task) === TaskState.REJECTED;
  return !(isAlone && mayAdvance && passedAt(plan) + monitorMs(service) <= view.now);
}

/** A lost node restarts many tasks in one plan. */
const provenTimes = new WeakMap<Plan, number>();

/** When the first task with the service's spec passed; Infinity if none has. */
export function passedAt(plan: Plan): number {
  const timeOf = (task: Task) => {
    const isDone = hasSucceeded(task) && mayComplete(task.spec);
    const runs = isRunnable(task) && isRunning(task) && !isUnproven(task);
    if (!(runs || isDone) || isDirty(plan.service, task, plan.nodeOf(task))) return Infinity;
    return runs ? plan.stateSince(task) : -Infinity;
  };
  const time =
    provenTimes.get(plan) ??
    plan.view.tasks.reduce((first, task) => Math.min(first, timeOf(task)), Infinity);
  provenTimes.set(plan, time);
  return time;
}
