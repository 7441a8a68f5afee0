import type { Steps } from '../../../common/async/time-slices.ts';
import { isListening } from '../../../common/workloads/tasks/listening.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import { NodeState, TaskState } from '../../../proto/gen/swarm/types.ts';
import { listenStatusOf } from '../../model/listen-wait.ts';
import { isActive, isDraining, isInvalid } from '../../model/nodes/nodes.ts';
import { isUpdatePaused, isUpdating } from '../../model/releases/facts.ts';
import { isDirty } from '../../model/services/dirty.ts';
import { canStartFirst, staysForVolumes } from '../../model/services/mobility.ts';
import { type Move, moveIn } from '../../model/services/slots.ts';
import {
  budgetLeft,
  delayMs,
  listenTimeoutMs,
  monitorMs,
  PROGRESS_DEADLINE_MS,
} from '../../model/services/update-config.ts';
import {
  endedByItself,
  hasEnded,
  isRunnable,
  isRunning,
  isUnplaced,
  stateOf,
  stopTimeoutMs,
} from '../../model/tasks/tasks.ts';
import type { Plan } from './plan.ts';
import { Spread } from './spread.ts';
import { mustWait, type StartTimes } from './start-times.ts';

/**
 * Moves the tasks of a replicated service off draining nodes, and to the targets of a rebalance. A
 * move adds a replacement to the slot. The old task stops only when the replacement runs or, if the
 * two must not overlap, when it is READY, so a move that finds no place costs nothing.
 */

/** How long a rebalance waits for its target, where another service's move may yet free resources. */
const TARGET_TIMEOUT_MS = 30_000;
/** The pause after a replacement has failed. */
const RETRY_MS = 15_000;
/** Neither a port that opens wakes the service, nor a node that has none of its tasks. */
const POLL_MS = 1_000;

export class MoveMemory {
  /** On the monotonic clock. A new leader retries at once. */
  retryAt = 0;
}

/** Completes or withdraws the moves in flight. Comes after restarts and before updates. */
export function* advanceMoves(plan: Plan, starts: StartTimes): Steps {
  for (const key of plan.slots.keys()) {
    const runnable = plan.runnable(key);
    const move = moveIn(runnable);
    const [only] = runnable;
    if (move) advance(plan, move);
    else if (only?.replaces && only.nodeId !== '' && isUnplaced(only)) {
      // The old task is gone and the target refuses: any node will do now.
      plan.desire(only, TaskState.REMOVE);
      const task = plan.create({ slot: only.slot, nodeId: '' }, TaskState.READY);
      starts.set(task.id, plan.view.now);
    }
    yield;
  }
}

function advance(plan: Plan, move: Move): void {
  const { old, next } = move;
  if (isRunning(next)) {
    if (awaitsListener(plan, move)) plan.wake(plan.view.now + POLL_MS);
    else plan.desire(old, TaskState.SHUTDOWN);
  } else if (!isWanted(plan, move)) {
    // REMOVE keeps it out of the history that the restart policy reads.
    plan.desire(next, TaskState.REMOVE);
    plan.unplan(old);
  } else if (next.desiredState === TaskState.READY && stateOf(next) === TaskState.READY) {
    plan.desire(old, TaskState.SHUTDOWN);
  }
}

/** A replacement has no listen wait if the old task began to listen only after its creation. */
function awaitsListener(plan: Plan, { old, next }: Move): boolean {
  const [before, after] = [old, next].map(listenStatusOf);
  if (!before || !after || !isListening(before) || isListening(after)) return false;
  return !isOverdue(plan, next, listenTimeoutMs(plan.service, before.startupMs));
}

function isWanted(plan: Plan, { old, next }: Move): boolean {
  const [source, target] = [plan.nodeOf(old), plan.nodeOf(next)];
  if (isDraining(target) || isDirty(plan.service, next, target)) return false;
  const isRefused = next.nodeId !== '' && isUnplaced(next);
  if (isRefused && isOverdue(plan, next, TARGET_TIMEOUT_MS)) return false;
  if (isDraining(source) || isInvalid(source)) return true;
  return old.plannedMove?.nodeId === next.nodeId && !isOverdue(plan, next, PROGRESS_DEADLINE_MS);
}

function isOverdue(plan: Plan, task: Task, timeoutMs: number): boolean {
  const deadline = plan.watchedSince(task) + timeoutMs;
  if (deadline > plan.view.now) plan.wake(deadline);
  return deadline <= plan.view.now;
}

/** Starts as many moves as the budget allows. An update has the whole budget while it lasts. */
export function* startMoves(plan: Plan, starts: StartTimes, memory: MoveMemory): Steps {
  const { draining, planned } = yield* waitingTasks(plan);
  if (draining.length === 0 && planned.length === 0) return;
  const failed = plan.view.tasks.filter((task) => isRunnable(task) && hasFailed(plan, task));
  if (failed.some(({ replaces }) => replaces)) memory.retryAt = plan.view.now + RETRY_MS;
  if (isUpdating(plan.service)) return abandon(plan, planned);

  const { busy, isStuck } = yield* disruptedSlots(plan);
  let budget = budgetLeft(plan.service, busy);
  if (memory.retryAt > plan.view.now) plan.wake(memory.retryAt);
  else {
    for (const task of draining) {
      // A task that does not run yet serves nobody, so it moves outside the budget.
      if (isRunning(task) && budget === 0) continue;
      if (!mayDrain(plan, task)) continue;
      begin(plan, starts, task, '');
      if (isRunning(task)) budget--;
      yield;
    }
  }
  if (failed.length > 0 || isStuck) abandon(plan, planned);
  else if (planned.length > 0) yield* rebalance(plan, starts, planned, budget);
}

/** The tasks that are to move and have no replacement yet. */
function* waitingTasks(plan: Plan): Steps<{ draining: Task[]; planned: Task[] }> {
  const draining: Task[] = [];
  const planned: Task[] = [];
  for (const key of plan.slots.keys()) {
    yield;
    const [task, sibling] = plan.runnable(key);
    if (!task || sibling || hasEnded(task)) continue;
    if (isDraining(plan.nodeOf(task))) {
      draining.push(task);
      plan.unplan(task);
    } else if (task.plannedMove) planned.push(task);
  }
  draining.sort((a, b) => a.slot - b.slot);
  planned.sort((a, b) => (a.plannedMove?.order ?? 0) - (b.plannedMove?.order ?? 0));
  return { draining, planned };
}

function hasFailed(plan: Plan, task: Task): boolean {
  if (endedByItself(task)) return true;
  const isReplacing = Boolean(task.replaces) && !isRunning(task) && task.nodeId !== '';
  return isReplacing && (hasEnded(task) || isInvalid(plan.nodeOf(task)));
}

/**
 * A slot uses the budget while it is being moved, until its old container has stopped, and until its task
 * has run for the monitor period. An unschedulable slot does not: waiting would not bring it back.
 */
function* disruptedSlots(plan: Plan): Steps<{ busy: number; isStuck: boolean }> {
  const { service, view } = plan;
  let busy = 0;
  let isStuck = false;
  for (const key of plan.slots.keys()) {
    yield;
    const runnable = plan.runnable(key);
    const task = runnable.at(-1);
    if (!task) continue;
    if (moveIn(runnable)) busy++;
    else if (isUnplaced(task) || isDraining(plan.nodeOf(task))) continue;
    else if (isRunning(task)) {
      const quietMs = Math.max(monitorMs(service), task.replaces ? delayMs(service) : 0);
      const until = Math.max(plan.stateSince(task) + quietMs, stopDeadline(plan, key, task));
      if (until <= view.now) continue;
      plan.wake(until);
      busy++;
    } else {
      isStuck ||= isOverdue(plan, task, PROGRESS_DEADLINE_MS);
      busy++;
    }
  }
  return { busy, isStuck };
}

/** How long to wait for the container that `next` replaced; -Infinity once it has stopped. */
function stopDeadline(plan: Plan, key: string, next: Task): number {
  const old = next.replaces && plan.slots.get(key)?.find(({ id }) => id === next.replaces);
  if (!old || !mustWait(plan, old)) return -Infinity;
  return Math.max(plan.stateSince(next), plan.view.ledSince) + stopTimeoutMs(old);
}

function mayDrain(plan: Plan, task: Task): boolean {
  const { service, view } = plan;
  const node = plan.nodeOf(task);
  // The replacement would get the spec whose failure paused the update.
  if (isUpdatePaused(service) && isDirty(service, task, node)) return false;
  return !view.read((tx) => staysForVolumes(tx, task, node?.drain?.moveVolumes ?? false));
}

/** The plan may be stale by now, so each move is checked against the service's current spread. */
function* rebalance(
  plan: Plan,
  starts: StartTimes,
  planned: readonly Task[],
  budget: number,
): Steps {
  if (budget === 0) return;
  const spread = yield* spreadOf(plan);
  let started = 0;
  for (const task of planned) {
    yield;
    if (started === budget) return;
    const [from, to] = [plan.nodeOf(task), plan.view.node(task.plannedMove?.nodeId ?? '')];
    // A new leader marks all nodes unknown until they register or time out.
    if (to?.status?.state === NodeState.UNKNOWN) return plan.wake(plan.view.now + POLL_MS);
    if (!from || !to || !isActive(to) || isDirty(plan.service, task, from)) plan.unplan(task);
    else if (spread.effectOfMove(from, to) <= 0) {
      begin(plan, starts, task, to.id);
      spread.move(from, to);
      started++;
    }
  }
  if (started === 0) abandon(plan, planned);
}

/** A slot that is being moved counts at its target. */
function* spreadOf(plan: Plan): Steps<Spread> {
  const spread = new Spread(plan.service);
  for (const key of plan.slots.keys()) {
    const task = plan.runnable(key).at(-1);
    const node = task && plan.nodeOf(task);
    if (node) spread.add(node, 1);
    yield;
  }
  return spread;
}

function abandon(plan: Plan, planned: readonly Task[]): void {
  for (const task of planned) plan.unplan(task);
}

function begin(plan: Plan, starts: StartTimes, old: Task, nodeId: string): void {
  const desired = canStartFirst(plan.service, old) ? TaskState.RUNNING : TaskState.READY;
  const next = plan.create({ slot: old.slot, nodeId, replaces: old.id }, desired);
  starts.set(next.id, plan.view.now);
}
