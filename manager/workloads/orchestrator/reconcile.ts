import type { Steps } from '../../../common/async/time-slices.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { promotedCanary } from '../../model/services/canary.ts';
import { isJob, modeOf } from '../../model/specs/modes.ts';
import { mayBeRunning } from '../../model/tasks/tasks.ts';
import { mayRestartOn, spreadGlobally } from './modes/global.ts';
import { reconcileRuns } from './modes/job-runs.ts';
import { runGlobalJob, runReplicatedJob } from './modes/jobs.ts';
import { scaleReplicas } from './modes/replicated.ts';
import { resumeSlots, settleOneOff, stopTasks } from './modes/stopped.ts';
import { advanceMoves, MoveMemory, startMoves } from './moves.ts';
import { type MonotonicTimes, Plan, type ServiceView } from './plan.ts';
import { restartPlacement, restartTasks } from './restart.ts';
import { type StartTimes, startTasks } from './start-times.ts';
import { awaitsHandover, splitSides } from './updates/canary.ts';
import { advancePreparedTasks } from './updates/prepared-tasks.ts';
import { retireReplaced, UpdateMemory, updateTasks } from './updates/update.ts';
import { noteReplacement } from './updates/verdicts.ts';

/** What the orchestrator remembers of one service. */
export class ServiceMemory {
  readonly starts: StartTimes = new Map();
  readonly update = new UpdateMemory();
  readonly moves = new MoveMemory();
  monotonicTimes: MonotonicTimes = new Map();
  /** Of the new version, during a canary. */
  canary: ServiceMemory | undefined;
}

/**
 * Everything that has to be done for one service now, and when to look again. Deterministic but for
 * the ids of new tasks; calling it again on the outcome, at the same time, does nothing.
 */
export function* reconcileService(view: ServiceView, memory: ServiceMemory): Steps<Plan> {
  const sides = yield* splitSides(view);
  const plan = yield* reconcileTasks(sides.main, memory);
  for (const action of sides.actions) plan.actions.push(action);
  memory.canary = sides.canary && (memory.canary ?? new ServiceMemory());
  if (sides.canary && memory.canary) {
    const { actions, wakeAt } = yield* reconcileTasks(sides.canary, memory.canary);
    for (const action of actions) plan.actions.push(action);
    plan.wake(wakeAt);
  }
  return plan;
}

function* reconcileTasks(view: ServiceView, memory: ServiceMemory): Steps<Plan> {
  const plan = new Plan(view, memory.monotonicTimes);
  yield* plan.load();
  if (view.service.oneOff) {
    settleOneOff(plan);
    return plan;
  }
  if (view.service.stopped) {
    yield* stopTasks(plan);
    return plan;
  }
  // First, since it decides what restarts run.
  noteReplacement(plan);
  yield* holdTasks(plan, memory.starts);
  if (view.service.cronStatus) {
    yield* reconcileRuns(plan, memory.starts);
    yield* forget(plan, memory);
    return plan;
  }
  switch (modeOf(view.service)) {
    case 'replicated':
      yield* restartTasks(plan, memory.starts);
      yield* advanceMoves(plan, memory.starts);
      yield* resumeSlots(plan, memory.starts);
      if (awaitsHandover(plan)) break;
      // First, or a scale-down would drop the slots that have both versions.
      if (promotedCanary(plan.service)) yield* retireReplaced(plan);
      yield* scaleReplicas(plan, memory.starts);
      yield* updateTasks(plan, memory.starts, memory.update);
      yield* advancePreparedTasks(plan, memory.starts);
      yield* startMoves(plan, memory.starts, memory.moves);
      break;
    case 'global':
      yield* restartTasks(plan, memory.starts, (place) => mayRestartOn(plan, place));
      yield* resumeSlots(plan, memory.starts);
      yield* spreadGlobally(plan);
      yield* updateTasks(plan, memory.starts, memory.update);
      yield* advancePreparedTasks(plan, memory.starts);
      break;
    case 'replicatedJob':
      yield* runReplicatedJob(plan, memory.starts);
      break;
    case 'globalJob':
      yield* runGlobalJob(plan, memory.starts);
      break;
  }
  yield* startTasks(plan, memory.starts);
  yield* forget(plan, memory);
  return plan;
}

/** The service is gone: its tasks end, and the reaper deletes them. */
export function* removeService(view: ServiceView): Steps<Plan> {
  const plan = new Plan(view);
  // Not by slot: without its service, all tasks of a global service are in one.
  for (const { id, desiredState } of view.tasks) {
    if (desiredState < TaskState.REMOVE) {
      plan.actions.push({ kind: 'desire', taskId: id, state: TaskState.REMOVE });
    }
    yield;
  }
  return plan;
}

function* forget(plan: Plan, memory: ServiceMemory): Steps {
  memory.monotonicTimes = plan.monotonicTimes;
  const gone = new Set(memory.starts.keys());
  if (gone.size === 0) return;
  for (const tasks of plan.slots.values()) {
    for (const { id } of tasks) gone.delete(id);
    yield;
  }
  for (const id of gone) memory.starts.delete(id);
}

/**
 * Stops the tasks whose volume is held or stale, and gives each a successor that waits for the
 * data. This is not a restart, so the restart policy does not apply. Jobs run to their
 * end, since a second run may do harm.
 */
function* holdTasks(plan: Plan, starts: StartTimes): Steps {
  const { isHeld, now } = plan.view;
  if (!isHeld || isJob(plan.service)) return;
  for (const key of plan.slots.keys()) {
    for (const task of plan.runnable(key)) {
      if (!mayBeRunning(task) || !isHeld(task)) continue;
      // The successor comes first: a failover between the two writes must not leave the slot empty.
      if (plan.runnable(key).every(({ id, prepared }) => id === task.id || prepared)) {
        starts.set(plan.create(restartPlacement(plan, task), TaskState.READY).id, now);
      }
      plan.desire(task, TaskState.SHUTDOWN);
    }
    yield;
  }
}
