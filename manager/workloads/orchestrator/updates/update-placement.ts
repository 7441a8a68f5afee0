import type { Steps } from '../../../../common/async/time-slices.ts';
import { isSwarmError } from '../../../../common/base/errors.ts';
import type { Network, Task } from '../../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import { isAllocated, isOverlay } from '../../../model/networks/networks.ts';
import { isInvalid } from '../../../model/nodes/nodes.ts';
import { isOfThisUpdate } from '../../../model/services/dirty.ts';
import { isGlobal } from '../../../model/specs/modes.ts';
import {
  isRunnable,
  isRunning,
  isUnplaced,
  occupies,
  stateOf,
} from '../../../model/tasks/tasks.ts';
import { hasFreeAddress } from '../../allocator/addresses.ts';
import { wantedNetworks } from '../../allocator/task.ts';
import { fitsWithout } from '../placement.ts';
import type { Plan } from '../plan.ts';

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
  const old = dirty.find(occupies);
  const node = old && plan.nodeOf(old);
  if (!old || !node || !created || created.prepared || !isUnplaced(created)) return false;
  const due = plan.watchedSince(created) + START_FIRST_TIMEOUT_MS;
  if (due <= plan.view.now)
    return yield* fitsWithout(plan.view.read, { task: created, old }, [node]);
  plan.wake(due);
  return false;
}

/** True when a prepared task lacks only addresses that its predecessor would free. */
export function* needsOldAddress(
  plan: Plan,
  task: Task,
  siblings: readonly Task[],
): Steps<boolean> {
  if (stateOf(task) !== TaskState.NEW || !isUnplaced(task)) return false;
  const old = siblings.find(occupies);
  const node = old && plan.nodeOf(old);
  if (!old || !node) return false;
  const full = fullNetworks(plan, task);
  const isHeld = ({ id }: Network) => old.networks.some(({ network }) => network?.id === id);
  if (full.length === 0 || !full.every(isHeld)) return false;
  const nodes = isGlobal(plan.service) ? [node] : [node, ...plan.view.nodes()];
  // With the old task's networks, the filters refuse a node that would need an address itself.
  const networks = old.networks.filter(({ network }) => full.some(({ id }) => id === network?.id));
  return yield* fitsWithout(plan.view.read, { task: { ...task, networks }, old }, nodes);
}

function fullNetworks({ service, view }: Plan, task: Task): Network[] {
  try {
    return view.read((tx) =>
      [...wantedNetworks(tx, task, service).keys()].filter(
        (network) => isOverlay(network) && isAllocated(network) && !hasFreeAddress(tx, network),
      ),
    );
  } catch (error) {
    // A network is missing, which no address cures.
    if (isSwarmError(error)) return [];
    throw error;
  }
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
