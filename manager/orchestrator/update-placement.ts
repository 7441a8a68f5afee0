import type { Steps } from '../../common/async/time-slices.ts';
import type { Task } from '../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../proto/gen/swarm/types.ts';
import { isGlobal } from '../model/modes.ts';
import { isInvalid } from '../model/nodes.ts';
import { isOfThisUpdate, isRunnable, isRunning, isUnplaced, stateOf } from '../model/tasks.ts';
import { fitsWithout } from './placement.ts';
import type { Plan } from './plan.ts';

/** How a rolling update deals with tasks for which the scheduler has no node. */

/** Where one slot of the service stands. `created` is the task that takes the place of the old. */
export interface Progress {
  readonly key: string;
  readonly dirty: readonly Task[];
  readonly created: Task | undefined;
}

/** Long enough for nodes to register with a new leader, which may give a start-first task its place. */
const START_FIRST_TIMEOUT_MS = 10_000;

/** A new leader derives this again from the task history. */
export class PlacementMemory {
  /** By slot: whether it had a node before the update. */
  readonly hadPlace = new Map<string, boolean>();
  /** By task id: when its progress deadline began. Infinity while the task is exempt. */
  readonly deadlineStarts = new Map<string, number>();

  clear(): void {
    this.hadPlace.clear();
    this.deadlineStarts.clear();
  }
}

/**
 * The ids of unplaced new tasks that neither use the budget nor fail: as many as the service lacked
 * places for anyway. They are counted, because a freed place goes to whichever task waited longest.
 */
export function* exemptTasks(
  plan: Plan,
  { slots, next }: { readonly slots: readonly Progress[]; readonly next: Progress | undefined },
  memory: PlacementMemory,
): Steps<ReadonlySet<string>> {
  const unplaced: Task[] = [];
  let shortfall = 0;
  let isAnyPlaced = false;
  for (const { key, created } of slots) {
    yield;
    const isWaiting = isWaitingForNode(plan.runnable(key));
    if (!hadPlace(plan, key, memory) || (isWaiting && lostNode(plan, key))) shortfall++;
    if (!isWaiting) isAnyPlaced = true;
    else if (created && isUnplaced(created)) unplaced.push(created);
    else shortfall--;
  }
  const candidates = unplaced.slice(0, Math.max(0, shortfall));
  const [sample] = candidates;
  const mayGoOn = sample && (next ? yield* keepsPlace(plan, next, sample) : isAnyPlaced);
  const exempt = new Set(mayGoOn ? candidates.map(({ id }) => id) : []);
  for (const [id, start] of memory.deadlineStarts) {
    if (start === Infinity) memory.deadlineStarts.set(id, plan.view.now);
  }
  for (const id of exempt) memory.deadlineStarts.set(id, Infinity);
  return exempt;
}

/** True when a start-first task has no place other than that of the task that it replaces. */
export function* needsOldPlace(plan: Plan, { dirty, created }: Progress): Steps<boolean> {
  const old = dirty.find(isRunning);
  const node = old && plan.nodeOf(old);
  if (!old || !node || !created || !isUnplaced(created)) return false;
  const due = plan.watchedSince(created) + START_FIRST_TIMEOUT_MS;
  if (due <= plan.view.now)
    return yield* fitsWithout(plan.view.read, { task: created, old }, [node]);
  plan.wake(due);
  return false;
}

function isWaitingForNode(runnable: readonly Task[]): boolean {
  return runnable.length > 0 && runnable.every((task) => stateOf(task) < TaskState.ASSIGNED);
}

function hadPlace(plan: Plan, key: string, memory: PlacementMemory): boolean {
  const known = memory.hadPlace.get(key);
  if (known !== undefined) return known;
  const earlier = (plan.slots.get(key) ?? []).filter(
    (task) => !isOfThisUpdate(plan.service, task) && task.desiredState !== TaskState.REMOVE,
  );
  const last = earlier.find(isRunnable) ?? earlier.at(-1);
  const had = last !== undefined && !wasNeverPlaced(last);
  memory.hadPlace.set(key, had);
  return had;
}

/** The scheduler clears a task's rejections when it assigns it. */
function wasNeverPlaced(task: Task): boolean {
  if (isRunnable(task)) return isUnplaced(task);
  return task.nodeId === '' || task.rejections.length > 0;
}

/** The slot's last node went down or was drained, which is not the fault of the new spec. */
function lostNode(plan: Plan, key: string): boolean {
  const last = plan.slots.get(key)?.findLast(({ nodeId }) => nodeId !== '');
  return last !== undefined && isInvalid(plan.nodeOf(last));
}

/** Whether a task like `sample` would have a node after the slot's running task has stopped. */
function* keepsPlace(plan: Plan, { dirty }: Progress, sample: Task): Steps<boolean> {
  const old = dirty.find(isRunning);
  const node = old && plan.nodeOf(old);
  if (!old || !node) return true;
  const nodes = isGlobal(plan.service) ? [node] : [node, ...plan.view.nodes()];
  return yield* fitsWithout(plan.view.read, { task: { ...sample, slot: old.slot }, old }, nodes);
}
