// What a service's tasks prove about its candidate, and what a rejection does to them.

import type { Steps } from '../../../../common/async/time-slices.ts';
import { keptTasksText } from '../../../../common/workloads/update-message.ts';
import type { Service, Task } from '../../../../proto/gen/swarm/objects.ts';
import {
  Candidate_Phase as CandidatePhase,
  type Failure,
  Rollout_State as RolloutState,
} from '../../../../proto/gen/swarm/releases.ts';
import { TaskReason, TaskState } from '../../../../proto/gen/swarm/types.ts';
import { isInvalid } from '../../../model/nodes/nodes.ts';
import {
  hasReplacedAll,
  isRejected,
  openCandidate,
  rolloutOf,
} from '../../../model/releases/facts.ts';
import { releasesOf } from '../../../model/releases/record.ts';
import { awaitsProbe, isUnproven } from '../../../model/routes/response-check.ts';
import { versionIndex } from '../../../model/routes/task-targets.ts';
import {
  changesTasks,
  isDirty,
  isNewRelease,
  isOfThisUpdate,
} from '../../../model/services/dirty.ts';
import { monitorMs } from '../../../model/services/update-config.ts';
import { culpritOf, reasonOf } from '../../../model/tasks/reason.ts';
import { isRunnable, isRunning, isUnplaced, stateOf } from '../../../model/tasks/tasks.ts';
import { mustStopFirst } from '../../../model/volumes/local-volumes.ts';
import type { Plan } from '../plan.ts';
import { passedAt, placementOf } from '../restart.ts';
import type { StartTimes } from '../start-times.ts';
import type { Progress } from './update-placement.ts';

const STARTED = [TaskState.STARTING, TaskState.RUNNING, TaskState.COMPLETE, TaskState.FAILED];

/** Accepts the candidate once its update has completed, and a task of it has outlived the monitor period. */
export function judgeCandidate(plan: Plan): void {
  const { service, view } = plan;
  const candidate = openCandidate(service);
  if (!candidate) return;
  const isDone = rolloutOf(service)?.state === RolloutState.DONE;
  if (awaitsProbe(service)) {
    // The update has tolerated the failures of all its tasks.
    const isBad = (task: Task) =>
      reasonOf(task) === TaskReason.BAD_RESPONSES && isOfThisUpdate(service, task);
    const bad = isDone && view.tasks.find(isBad);
    if (bad) plan.advance({ kind: 'fail', failure: failureOf(bad) });
    return;
  }
  const provenAt = passedAt(plan) + (hasNewTasks(service) ? monitorMs(service) : 0);
  if (provenAt < Infinity && candidate.phase === CandidatePhase.CHECKING)
    plan.advance({ kind: 'pass' });
  const isRestart =
    hasNewTasks(service) && !isNewRelease(releasesOf(service).accepted.spec, service.spec);
  if (isDone && provenAt <= view.now) plan.advance({ kind: 'accept', isRestart });
  else if (isDone) plan.wake(provenAt);
}

/** False without a candidate, or if it changes only the targets of routes. */
export function hasNewTasks(service: Service): boolean {
  return changesTasks(releasesOf(service).accepted.spec, service.spec);
}

/** Stores that a rejected release has replaced every task, or has opened a volume as its only writer. */
export function noteReplacement(plan: Plan): void {
  const { service } = plan;
  if (!isRejected(service) || hasReplacedAll(service) || !hasNewTasks(service)) return;
  const isOwn = (task: Task) => !isDirty(service, task, plan.nodeOf(task));
  // As the plan found them, so with the task that has just failed.
  const wanted = plan.view.tasks.filter((task) => isRunnable(task) && !task.prepared);
  const hasStarted = (task: Task) =>
    isOwn(task) && !task.prepared && STARTED.includes(stateOf(task));
  const own = wanted.filter(isOwn).length;
  if (
    own > 0 &&
    (own === wanted.length || mustStopFirst(service)) &&
    plan.view.tasks.some(hasStarted)
  )
    plan.advance({ kind: 'replaced', revisionId: service.stackStamp?.revisionId ?? '' });
}

/** Ends the tasks that have not passed, if their release was rejected or a canary has superseded it. */
export function* withdrawUnproven(plan: Plan, starts: StartTimes): Steps {
  const { service, view } = plan;
  if (view.isCanarySide ? view.mark : !isRejected(service) || hasReplacedAll(service)) return;
  const isWithdrawn = (task: Task) =>
    isDirty(service, task, plan.nodeOf(task))
      ? isUnproven(task)
      : isRejected(service) && (isUnproven(task) || !isRunning(task));
  for (const key of plan.slots.keys()) {
    yield;
    const runnable = plan.runnable(key);
    const task = runnable.findLast(isWithdrawn) ?? surplusIn(plan, runnable);
    if (!task || task.replaces) continue;
    // A task of the fallback may match the rejected spec too, and would be replaced without end.
    if (
      runnable.length === 1 &&
      plan.fallback &&
      versionIndex(task) === versionIndex(plan.fallback)
    )
      continue;
    // An unplaced task stays beside its predecessor, since its error explains the pause.
    if (runnable.length > 1 ? isUnplaced(task) : !view.isCanarySide && !plan.fallback) continue;
    if (runnable.length === 1)
      starts.set(plan.create(placementOf(plan, task), TaskState.READY).id, view.now);
    plan.desire(task, TaskState.SHUTDOWN);
  }
}

/** The successor from an earlier update, in a slot that the rejected one never reached. */
function surplusIn(plan: Plan, [old, next]: readonly Task[]): Task | undefined {
  const stays = old && isRunning(old) && !isInvalid(plan.nodeOf(old));
  return stays && next && isDirty(plan.service, next, plan.nodeOf(next)) ? next : undefined;
}

export function complete(plan: Plan, slots: readonly Progress[]): void {
  const kept = slots.filter(({ dirty }) => dirty.some(isRunnable));
  const detail = kept[0] && keptTasksText(kept.length, failureOf(kept[0].created).text);
  plan.advance({ kind: 'complete', ...(detail && { detail, keptTasks: kept.length }) });
}

export function failureOf(task: Task | undefined, taskId = task?.id): Omit<Failure, 'image'> {
  if (task && isUnplaced(task))
    return { taskId, text: `because task ${taskId} could not be scheduled: ${task.status?.err}` };
  const error = task && leftNoLogs(task) && task.status?.err;
  const text = `due to failure or early termination of task ${taskId}${error ? `: ${error}` : ''}`;
  return { taskId, text, isOfResponses: task && reasonOf(task) === TaskReason.BAD_RESPONSES };
}

/** Its logs may say nothing of the cause. */
function leftNoLogs(task: Task): boolean {
  return (
    stateOf(task) === TaskState.REJECTED ||
    reasonOf(task) === TaskReason.BAD_RESPONSES ||
    culpritOf(task) === 'platform'
  );
}
