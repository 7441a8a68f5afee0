import type { Steps } from '../../../../common/async/time-slices.ts';
import type { Task } from '../../../../proto/gen/swarm/objects.ts';
import {
  ResponseCheck_Phase as CheckPhase,
  UpdateConfig_FailureAction as FailureAction,
  UpdateConfig_UpdateOrder as Order,
  TaskReason,
  TaskState,
} from '../../../../proto/gen/swarm/types.ts';
import {
  isRollingBack,
  isUpdating,
  openCandidate,
  rolloutOf,
} from '../../../model/releases/facts.ts';
import { awaitsProbe, isUnproven, startWaitMs } from '../../../model/routes/response-check.ts';
import { promotedCanary } from '../../../model/services/canary.ts';
import { isDirty, isOfThisUpdate } from '../../../model/services/dirty.ts';
import { moveIn } from '../../../model/services/slots.ts';
import {
  budgetLeft,
  configOf,
  delayMs,
  monitorMs,
  PROGRESS_DEADLINE_MS,
} from '../../../model/services/update-config.ts';
import { hasHostPorts } from '../../../model/specs/modes.ts';
import { updateTime } from '../../../model/tasks/logical-time.ts';
import { isOwnFailure, reasonOf } from '../../../model/tasks/reason.ts';
import { isExhausted } from '../../../model/tasks/restart-policy.ts';
import {
  endedByItself,
  hasEnded,
  isRunnable,
  isRunning,
  isUnplaced,
  stateOf,
} from '../../../model/tasks/tasks.ts';
import { PLATFORM_FAILURES } from '../../../model/thresholds.ts';
import { mustStopFirst } from '../../../model/volumes/local-volumes.ts';
import { isCompletedOneShot, mayComplete } from '../one-shot.ts';
import type { Plan } from '../plan.ts';
import { isBeingReplaced, passedAt, placementOf } from '../restart.ts';
import { mustWait, type StartTimes } from '../start-times.ts';
import { supportsPreparedTasks } from './prepared-tasks.ts';
import { exemptTasks, needsOldPlace, PlacementMemory, type Progress } from './update-placement.ts';
import {
  complete,
  failureOf,
  hasNewTasks,
  judgeCandidate,
  noteReplacement,
  withdrawUnproven,
} from './verdicts.ts';

/** What an update remembers between two looks at its service; lost with the leader, and derived again. */
export class UpdateMemory {
  /** By task id: when it was first seen running. */
  readonly runningSince = new Map<string, number>();
  readonly failed = new Set<string>();
  /** By slot: the new tasks that the platform ended. The task history may be too short to count them. */
  readonly lost = new Map<string, Task[]>();
  readonly placement = new PlacementMemory();
  /** The logical time of the update. */
  #update = 0;

  clear(): void {
    this.runningSince.clear();
    this.failed.clear();
    this.lost.clear();
    this.placement.clear();
  }

  /** Forgets an earlier update. Not done when one ends, because that write may fail and be retried. */
  follow(update: number): void {
    if (update !== this.#update) this.clear();
    this.#update = update;
  }
}

/**
 * Moves a rolling update on by as much as may happen now: replaces the next slots, counts failures
 * and acts on them, and ends the update. All it knows comes from the store and `memory`.
 */
export function* updateTasks(plan: Plan, starts: StartTimes, memory: UpdateMemory): Steps {
  yield* retireReplaced(plan);
  if (!plan.view.isCanarySide) {
    yield* rollOut(plan, starts, memory);
    judgeCandidate(plan);
    noteReplacement(plan);
  }
  yield* withdrawUnproven(plan, starts);
}

function* rollOut(plan: Plan, starts: StartTimes, memory: UpdateMemory): Steps {
  if (!isUpdating(plan.service)) {
    memory.clear();
    if (rolloutOf(plan.service)) return;
    const isOpen = openCandidate(plan.service) !== undefined;
    if (!(yield* progressOf(plan, memory)).some(({ dirty }) => isOpen || dirty.length > 0)) return;
    plan.advance({ kind: 'begin' });
  }
  memory.follow(updateTime(plan.service));
  const startsFirst =
    (configOf(plan.service).order === Order.START_FIRST || isPromotedEarly(plan)) &&
    !mustStopFirst(plan.service);
  if (startsFirst) yield* fallBackToStopFirst(plan, starts, memory);
  if (mayComplete(plan.service.spec?.task)) yield* retireForCompleted(plan, memory);
  const slots = yield* progressOf(plan, memory);
  const waiting = slots.filter(({ dirty, created }) => dirty.length > 0 && !created);
  const [next] = waiting.sort(brokenFirst);
  const exempt = yield* exemptTasks(plan, { slots, next }, memory.placement);
  yield* observe(plan, slots, memory);
  if (haltOnFailure(plan, slots, memory)) return;
  let busy = 0;
  for (const slot of slots) {
    if (!exempt.has(slot.created?.id ?? '') && isBusy(plan, slot, memory)) busy++;
    yield;
  }
  const method = startsFirst ? 'start-first' : stopFirstMethod(plan);
  for (const slot of waiting.slice(0, budgetLeft(plan.service, busy))) {
    replace(plan, starts, slot, method);
    yield;
  }
  if (waiting.length > 0 || busy > 0 || !isQuiet(plan, slots, memory)) return;
  const isProbed = awaitsProbe(plan.service) && Number.isFinite(passedAt(plan));
  if (slots.length === 0 && openCandidate(plan.service) && !isRollingBack(plan.service))
    plan.advance({ kind: 'suspend' });
  else if (!isProbed) complete(plan, slots);
}

/** A one-shot task may complete without being seen running, so `retireReplaced` misses its predecessor. */
function* retireForCompleted(plan: Plan, memory: UpdateMemory): Steps {
  for (const { key, dirty, created } of yield* progressOf(plan, memory)) {
    if (!created || !isCompletedOneShot(plan, key, created)) continue;
    for (const task of dirty) plan.desire(task, TaskState.SHUTDOWN);
  }
}

/** No new task could take the requests of an old one that stops first. */
function isPromotedEarly(plan: Plan): boolean {
  const serves = (task: Task) => isRunnable(task) && isRunning(task) && !isDirtyNow(plan, task);
  return promotedCanary(plan.service) !== undefined && !plan.view.tasks.some(serves);
}

/** A new task that only fits where the old one runs would wait for ever, so the old one stops first. */
function* fallBackToStopFirst(plan: Plan, starts: StartTimes, memory: UpdateMemory): Steps {
  if (!plan.view.tasks.some(isUnplaced)) return;
  for (const slot of yield* progressOf(plan, memory)) {
    if (!slot.created || !(yield* needsOldPlace(plan, slot))) continue;
    plan.desire(slot.created, TaskState.SHUTDOWN);
    replace(plan, starts, slot, stopFirstMethod(plan));
  }
}

/**
 * Ends what is left over in slots with several tasks. With start-first, an old task goes when the
 * new one runs (is healthy, and has passed its response check); of two that are as they should be, one goes.
 */
export function* retireReplaced(plan: Plan): Steps {
  for (const key of plan.slots.keys()) {
    yield;
    const runnable = plan.runnable(key);
    if (runnable.length < 2 || moveIn(runnable)) continue;
    const fit = runnable.filter((task) => !isBeingReplaced(plan, task));
    const running = fit.find((task) => stateOf(task) === TaskState.RUNNING);
    for (const task of runnable) {
      const superfluous = fit.includes(task)
        ? task !== (running ?? fit[0])
        : running && !isUnproven(running);
      if (superfluous) plan.desire(task, TaskState.SHUTDOWN);
    }
  }
}

function* progressOf(plan: Plan, memory: UpdateMemory): Steps<Progress[]> {
  const progress: Progress[] = [];
  for (const [key, tasks] of plan.slots) {
    yield;
    const live = tasks.some(isRunnable) || isExhausted(tasks);
    if (!live) continue;
    const current = tasks.some(isRunnable) ? tasks.filter(isRunnable) : tasks.slice(-1);
    const dirty = current.filter((task) => isDirtyNow(plan, task));
    progress.push({
      key,
      dirty,
      created: keptFailing(plan, key, memory) ?? successorIn(plan, tasks, dirty),
    });
  }
  return progress;
}

/** The task with which the platform has failed a slot too often for another attempt to be awaited. */
function keptFailing(plan: Plan, key: string, { lost }: UpdateMemory): Task | undefined {
  if (!isUpdating(plan.service)) return undefined;
  const known = lost.get(key) ?? [];
  const isNew = (task: Task) =>
    wasLost(task) && isOfThisUpdate(plan.service, task) && !known.some(({ id }) => id === task.id);
  const all = [...known, ...(plan.slots.get(key) ?? []).filter(isNew)].slice(0, PLATFORM_FAILURES);
  if (all.length > known.length) lost.set(key, all);
  return all[PLATFORM_FAILURES - 1];
}

function wasLost(task: Task): boolean {
  return endedByItself(task) && !isOwnFailure(task);
}

/**
 * The task that this update made in a slot, or one of an earlier update that will do: it has the
 * spec that is wanted now, and has yet to take over.
 */
function successorIn(plan: Plan, slot: readonly Task[], dirty: readonly Task[]): Task | undefined {
  const made = slot.filter((task) => isOfThisUpdate(plan.service, task) && !wasCalledOff(task));
  // The replacement of a task that the platform ended is watched instead, if there is one.
  if (made.length > 0) return made.find((task) => !wasLost(task)) ?? made.at(-1);
  if (dirty.length === 0) {
    // A retry must not move past the slot that the release broke.
    const isWatched = (task: Task) =>
      isRunnable(task) && !isUnplaced(task) && (!isRunning(task) || hasNewTasks(plan.service));
    return isRollingBack(plan.service) ? undefined : slot.find(isWatched);
  }
  return slot.find((task) => isRunnable(task) && !isBeingReplaced(plan, task));
}

/** It was told to end before it could: its successor tells how the slot fares. */
function wasCalledOff(task: Task): boolean {
  return !isRunnable(task) && !endedByItself(task);
}

function isDirtyNow(plan: Plan, task: Task): boolean {
  return isDirty(plan.service, task, plan.nodeOf(task));
}

/** Notes which of the new tasks run, and which failed within the time they are monitored. */
function* observe(plan: Plan, slots: readonly Progress[], memory: UpdateMemory): Steps {
  const monitor = monitorMs(plan.service);
  for (const slot of slots) {
    yield;
    const { created } = slot;
    if (!created || memory.failed.has(created.id)) continue;
    const ran = memory.runningSince.get(created.id);
    if (stateOf(created) === TaskState.RUNNING) {
      if (ran === undefined) memory.runningSince.set(created.id, plan.stateSince(created));
    } else if (endedByItself(created)) {
      if (isCompletedOneShot(plan, slot.key, created)) continue;
      const isEarly = ran === undefined || plan.stateSince(created) - ran <= monitor;
      const check = created.responseCheck;
      if (isEarly || (check && check.phase !== CheckPhase.PASSED)) memory.failed.add(created.id);
    } else if (!hasEnded(created)) {
      const start = memory.placement.deadlineStarts.get(created.id) ?? plan.watchedSince(created);
      const deadline = start + PROGRESS_DEADLINE_MS + startWaitMs(plan.service, created);
      if (deadline <= plan.view.now) memory.failed.add(created.id);
      else plan.wake(deadline);
    }
  }
}

/** True when the update does not go on: it is paused, or has become a rollback. */
function haltOnFailure(plan: Plan, slots: readonly Progress[], memory: UpdateMemory): boolean {
  const { failureAction, maxFailureRatio } = configOf(plan.service);
  if (failureAction === FailureAction.CONTINUE) return false;
  const total = slots.filter(({ dirty, created }) => created || dirty.length > 0).length;
  if (memory.failed.size === 0 || memory.failed.size / total <= maxFailureRatio) return false;
  const taskId = [...memory.failed].at(-1);
  const failed = slots.find(({ created }) => created?.id === taskId)?.created;
  plan.advance({
    kind: 'fail',
    failure: failureOf(failed, taskId),
    mustRollBack: wouldGoLive(plan, slots, failed),
  });
  // After a rollback, the slots are looked at again with the other spec.
  plan.wake(plan.view.now);
  return true;
}

/** A start-first pause keeps the old tasks. If the update woke the service there are none, and clients would get the rejected release. */
function wouldGoLive(plan: Plan, slots: readonly Progress[], failed: Task | undefined): boolean {
  const { service, view } = plan;
  if (configOf(service).order !== Order.START_FIRST || mustStopFirst(service)) return false;
  if (!failed || reasonOf(failed) !== TaskReason.BAD_RESPONSES) return false;
  const isAccepted = (task: Task) => isRunnable(task) && isRunning(task) && !isUnproven(task);
  return slots.every(({ dirty }) => dirty.length === 0) && !view.tasks.some(isAccepted);
}

/** A slot holds its place until the new task has run, or failed, for the delay between updates. */
function isBusy(plan: Plan, { created }: Progress, memory: UpdateMemory): boolean {
  if (!created) return false;
  if (stateOf(created) < TaskState.RUNNING || isUnproven(created)) {
    return !memory.failed.has(created.id);
  }
  const since = memory.runningSince.get(created.id) ?? plan.stateSince(created);
  const until = since + delayMs(plan.service);
  if (until > plan.view.now) plan.wake(until);
  return until > plan.view.now;
}

/** Slots that do not work have nothing to lose, then in the order of their numbers. */
function brokenFirst(a: Progress, b: Progress): number {
  const works = ({ dirty }: Progress) =>
    dirty.some((task) => stateOf(task) === TaskState.RUNNING) ? 1 : 0;
  return works(a) - works(b) || dirtySlot(a) - dirtySlot(b);
}

function dirtySlot({ dirty }: Progress): number {
  return dirty[0]?.slot ?? 0;
}

type Method = 'start-first' | 'prepare-first' | 'stop-at-once';

function stopFirstMethod(plan: Plan): Method {
  return supportsPreparedTasks(plan) ? 'prepare-first' : 'stop-at-once';
}

/** The old task that serves, or is about to. */
function taskToKeep(dirty: readonly Task[]): Task | undefined {
  const viable = dirty.filter((task) => !task.prepared && !hasEnded(task) && !isUnplaced(task));
  return viable.find(isRunning) ?? viable[0];
}

function replace(plan: Plan, starts: StartTimes, { dirty }: Progress, method: Method): void {
  const [first] = dirty;
  if (!first) return;
  // A completed task holds its slot only as the newest, and the tasks of one plan have no order.
  if (mayComplete(plan.service.spec?.task) && first.logicalTime === plan.logicalTime) {
    plan.wake(plan.view.now);
    return;
  }
  const kept = method === 'stop-at-once' ? undefined : taskToKeep(dirty);
  for (const task of dirty) if (task !== kept) plan.desire(task, TaskState.SHUTDOWN);
  const prepared = method === 'prepare-first' && kept !== undefined;
  const waits =
    prepared ||
    hasHostPorts(plan.service) ||
    (method !== 'start-first' && dirty.some((task) => mustWait(plan, task)));
  const created = plan.create(
    { ...placementOf(plan, first), prepared },
    waits ? TaskState.READY : TaskState.RUNNING,
  );
  starts.set(created.id, plan.view.now);
  // The next pass starts the task's progress deadline, and a creation alone triggers none.
  plan.wake(plan.view.now);
}

/** True when all new tasks have been watched for as long as they are to be. */
function isQuiet(plan: Plan, slots: readonly Progress[], memory: UpdateMemory): boolean {
  if (configOf(plan.service).failureAction === FailureAction.CONTINUE) return true;
  const lasts = slots.flatMap(({ created }) => {
    const since = created && memory.runningSince.get(created.id);
    return since === undefined ? [] : [since + monitorMs(plan.service)];
  });
  const until = lasts.reduce((latest, last) => Math.max(latest, last), 0);
  if (until > plan.view.now) plan.wake(until);
  return until <= plan.view.now;
}
