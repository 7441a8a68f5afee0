// Whether a service has reached its spec, for rollouts and the commands that follow them.

import { groupBy } from '../../../common/base/group-by.ts';
import { CanaryStatus_Phase as CanaryPhase } from '../../../proto/gen/swarm/canary.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import {
  Rollout_Kind as RolloutKind,
  Rollout_State as RolloutState,
} from '../../../proto/gen/swarm/releases.ts';
import { TaskReason, TaskState } from '../../../proto/gen/swarm/types.ts';
import type { ReadTx } from '../../store/types.ts';
import { acceptsTasks } from '../nodes/nodes.ts';
import {
  isRejected,
  isUpdatePaused,
  isUpdating,
  openCandidate,
  rolloutOf,
} from '../releases/facts.ts';
import { awaitsProbe, isUnproven, judgesResponses, probeLimits } from '../routes/response-check.ts';
import { awakeMin, isSleeping } from '../services/autoscale.ts';
import { activeCanary, rejectedCanary } from '../services/canary.ts';
import { isCompletedSlot } from '../services/completed.ts';
import { isOld } from '../services/dirty.ts';
import { awaitedJobs } from '../services/job-exclusion.ts';
import { hasOutdatedRun, jobOutcome, latestIteration } from '../services/jobs.ts';
import { slotKey } from '../services/slots.ts';
import { faultText, servingOf } from '../serving.ts';
import { isJob, replicasOf } from '../specs/modes.ts';
import { awaitsProcess } from '../tasks/awaits-process.ts';
import { isOutOfService, isStoppedByUser, reasonOf } from '../tasks/reason.ts';
import { isExhausted } from '../tasks/restart-policy.ts';
import {
  byAge,
  endedByItself,
  isRunnable,
  isRunning,
  isUnplaced,
  iterationOf,
  stateOf,
  stateSince,
} from '../tasks/tasks.ts';
import { pinningClaims } from '../volumes/claims.ts';
import { rivalsOf } from '../volumes/copy-state.ts';
import { severalCopies } from '../volumes/obstacles.ts';
import { consecutiveFailures, keepsFailing } from './failures.ts';
import { exitWaitMs, hasHealthChecks, stablePeriodMs } from './stability.ts';

export interface Health {
  readonly state: 'updating' | 'ready' | 'failed';
  readonly message?: string | undefined;
  /** Why a task of a ready service does not answer. It does not fail a rollout. */
  readonly warning?: string;
  readonly upToDate: number;
  readonly desired: number;
  readonly failedTask?: string | undefined;
  /** A task with the current spec has started. */
  readonly hasStarted?: boolean;
  /** All tasks have passed their health checks, though perhaps not the stable period. */
  readonly isHealthy?: boolean;
  /** All tasks have exited with 0, and none will be restarted. */
  readonly hasCompleted?: boolean;
  /** A slot has failed, and its restart policy allows no further task. */
  readonly isExhausted?: boolean;
  /** A task has no node or no address. */
  readonly isUnplaced?: boolean;
  /** Set during a canary. Once that is `running`, only its own deadlines apply. */
  readonly canary?: 'starting' | 'running';
  /** How long the listen wait and the response check of a started task may take. */
  readonly checkTimeMs?: number;
  /** The wall-clock time at which the state changes without a commit. */
  readonly changesAt?: number;
  /** When the running tasks will have lasted for the stable period, unless they have. */
  readonly stableAt?: number | undefined;
}

export interface HealthOptions {
  readonly now: number;
  /** Only exits after this Raft index count towards a crash loop. */
  readonly sinceIndex: number;
  /** The rollout updated the service, so a rollback by the orchestrator is its failure. */
  readonly wasWritten?: boolean;
  /** Tasks of any release count, whatever the state of the update. */
  readonly ignoresUpdate?: boolean;
  /** Only these slots of a replicated service count. */
  readonly slots?: readonly number[] | undefined;
  /** Replaces the stable period. */
  readonly stableMs?: number | undefined;
  /** The stable period begins no earlier than this wall-clock time. */
  readonly stableFrom?: number | undefined;
}

export function healthOf(tx: ReadTx, service: Service, options: HealthOptions): Health {
  // Only a rollback or an on-demand deploy leaves a service stopped, and neither waits for it.
  if (service.stopped) return { state: 'ready', upToDate: 0, desired: 0, hasCompleted: true };
  if (isSleeping(service)) return { state: 'ready', message: 'sleeping', upToDate: 0, desired: 0 };
  if (service.cronStatus)
    return { state: 'ready', message: 'scheduled', upToDate: 0, desired: 0, hasCompleted: true };
  const tasks = tx.find('task', { serviceId: service.id }).toSorted(byAge);
  const canary = !options.ignoresUpdate && canaryHealth(service, tasks, options);
  if (canary) return canary;
  return isJob(service)
    ? jobHealth(tx, service, tasks, options)
    : serviceHealth(
        tx,
        service,
        tasks.filter((task) => !task.canary),
        options,
      );
}

/** The canary's controller decides on failure. Dependents wait for its verdict, so nothing `hasStarted`. */
function canaryHealth(
  service: Service,
  all: readonly Task[],
  { wasWritten }: HealthOptions,
): Health | undefined {
  const active = activeCanary(service);
  const canary =
    active ?? (wasWritten || isUpdatePaused(service) ? rejectedCanary(service) : undefined);
  if (!canary) return undefined;
  const tasks = all.filter((task) => task.canary?.id === canary.id);
  const desired = replicasOf(service.spec) ?? 0;
  const upToDate = tasks.filter((task) => isRunnable(task) && isRunning(task)).length;
  if (!active) {
    const failedTask = (tasks.findLast(endedByItself) ?? tasks.findLast(({ nodeId }) => nodeId))
      ?.id;
    return { state: 'failed', message: canary.message, upToDate: 0, desired, failedTask };
  }
  return {
    state: desired === 0 ? 'ready' : 'updating',
    message: rolloutOf(service)?.message,
    upToDate,
    desired,
    canary: canary.phase === CanaryPhase.STARTING ? 'starting' : 'running',
  };
}

function jobHealth(tx: ReadTx, job: Service, all: readonly Task[], options: HealthOptions): Health {
  const { state, completed, wanted, error, failedTask } = jobOutcome(tx, job);
  const tasks = all.filter((task) => iterationOf(task) === latestIteration(job));
  const counts = { upToDate: completed, desired: wanted, hasStarted: hasProcessStarted(tx, tasks) };
  if (state === 'succeeded')
    return { ...counts, state: 'ready', message: 'completed', hasCompleted: true };
  if (state === 'failed') {
    if (hasOutdatedRun(tx, job))
      return {
        ...counts,
        state: 'ready',
        message: 'not run since the rollback',
        hasCompleted: true,
      };
    return { ...counts, state, message: error, failedTask: failedTask?.id, isExhausted: true };
  }
  // A job with a limited number of attempts gets all of them.
  const slots = job.spec?.task?.restart?.maxAttempts
    ? []
    : [...groupBy(tasks, (task) => slotKey(job, task)).values()];
  const incomplete = slots.filter(
    (slot) => !slot.some((task) => stateOf(task) === TaskState.COMPLETE),
  );
  return { ...counts, ...(crashLoop(incomplete, options) ?? waitingFor(tx, tasks)) };
}

function serviceHealth(
  tx: ReadTx,
  service: Service,
  tasks: readonly Task[],
  options: HealthOptions,
): Health {
  const isCurrent = (task: Task) =>
    task.desiredState !== TaskState.REMOVE && (options.ignoresUpdate || !isOld(tx, service, task));
  const surplus = unschedulableSurplus(service, tasks);
  const current = tasks.filter((task) => isCurrent(task) && !surplus.has(task.slot));
  const all = slotsOf(tx, service, current);
  const { desired, slots } = narrow({ ...all, desired: all.desired - surplus.size }, options.slots);
  const running = slots
    .flatMap((slot) => slot.find((task) => isRunnable(task) && isRunning(task)) ?? [])
    .filter((task) => !isOutOfService(task));
  const completed = slots.filter(isCompletedSlot);
  const hasCompleted = running.length === 0;
  const periodMs = options.stableMs ?? stablePeriodMs(service, current);
  const exitMs = periodMs > 0 ? exitWaitMs(service, tasks) : 0;
  const changesAt =
    hasCompleted && completed.length > 0
      ? undefined
      : stableAt(Math.max(periodMs, exitMs), running, options);
  const counts = {
    upToDate: running.length + completed.length,
    desired,
    hasStarted: hasProcessStarted(tx, current),
    ...(changesAt !== undefined && { stableAt: changesAt }),
  };
  const isRollback = rolloutOf(service)?.kind === RolloutKind.ROLLBACK;
  if (options.wasWritten && (isRollback || isRejected(service)))
    return { ...counts, ...updateFailure(service, tasks) };

  const hasOldTasks = tasks.some((task) => isRunnable(task) && !isCurrent(task));
  const isProbed = running.length > 0 && awaitsProbe(service) && judgesResponses(tx);
  const isRollingOut = !options.ignoresUpdate && (isUpdating(service) || isProbed);
  const isUp = counts.upToDate >= desired && !hasOldTasks && !isRollingOut;
  if (isUp && changesAt === undefined) {
    const split = splitData(tx, running);
    if (split) return { ...counts, state: 'failed', message: split };
    const [fault] = servingOf(tx, service).faults;
    if (fault) {
      const warning = faultText(fault);
      return { ...counts, state: 'ready', message: warning, warning };
    }
    const message = hasCompleted && completed.length > 0 ? 'completed' : undefined;
    return { ...counts, state: 'ready', message, hasCompleted };
  }
  if (isUp) {
    const message =
      exitMs > periodMs
        ? 'verifying that it completes or keeps running'
        : 'verifying that it keeps running';
    return {
      ...counts,
      state: 'updating',
      message,
      changesAt,
      isHealthy: hasHealthChecks(service),
    };
  }
  const dead = slots.find((slot) => isExhausted(slot) && !isCompletedSlot(slot))?.at(-1);
  if (isUpdatePaused(service) && !options.ignoresUpdate)
    return { ...counts, ...updateFailure(service, tasks), ...(dead && { isExhausted: true }) };
  if (dead) {
    return {
      ...counts,
      state: 'failed',
      message: exitOf(dead),
      failedTask: dead.id,
      isExhausted: true,
    };
  }
  const down = slots.filter((slot) => !slot.some((task) => isRunnable(task) && isRunning(task)));
  const doubt = openCandidate(service)?.doubt;
  const waiting = { ...waitingFor(tx, current), ...(doubt && { message: doubt }) };
  return {
    ...counts,
    checkTimeMs: checkTimeMs(service, current),
    ...(crashLoop(down, options) ?? waiting),
  };
}

function updateFailure(
  service: Service,
  tasks: readonly Task[],
): Pick<Health, 'state' | 'message' | 'failedTask'> {
  const { kind, state, message: status = '', failure } = rolloutOf(service) ?? {};
  // A quick rollback may complete before the rollout sees it start.
  let message =
    kind === RolloutKind.ROLLBACK && state === RolloutState.DONE ? 'update rolled back' : status;
  const task = failure?.answer ? undefined : tasks.findLast(endedByItself);
  const cause = task ? exitOf(task) : failure?.answer;
  if (cause && !message.includes(cause)) message += `: ${cause}`;
  if (failure?.loss && !message.includes(failure.loss)) message += `; ${failure.loss}`;
  return { state: 'failed', message, failedTask: task?.id };
}

function checkTimeMs(service: Service, tasks: readonly Task[]): number {
  const timeOf = (task: Task) =>
    (task.listenWait?.timeoutMs ?? 0) +
    (isUnproven(task) || awaitsProbe(service) ? probeLimits(service, task).starting : 0);
  return tasks.filter(hasStarted).reduce((longest, task) => Math.max(longest, timeOf(task)), 0);
}

/** Slots beyond `min` that the autoscaler wants and no node takes. They must not fail a deploy. */
function unschedulableSurplus({ spec }: Service, tasks: readonly Task[]): Set<number> {
  if (!spec?.autoscale) return new Set();
  const slots = [...groupBy(tasks.filter(isRunnable), ({ slot }) => slot)];
  const unplaced = slots.filter(([, slot]) =>
    slot.every((task) => isUnplaced(task) && !task.canary),
  );
  const count = (replicasOf(spec) ?? 0) - awakeMin(spec.autoscale);
  return new Set(unplaced.slice(0, count).map(([number]) => number));
}

/** A task that runs is not healthy while another copy has writes of its slot. */
function splitData(tx: ReadTx, running: readonly Task[]): string | undefined {
  for (const claim of new Set(running.flatMap((task) => pinningClaims(tx, task)))) {
    const rivals = rivalsOf(tx, claim);
    if (rivals.length > 0) return severalCopies(tx, claim.volume, [claim, ...rivals]).text;
  }
  return undefined;
}

interface Slots {
  readonly desired: number;
  readonly slots: readonly Task[][];
}

/** An empty slot among `numbers` is awaited only while the service lacks replicas: it may be scaled away. */
function narrow(all: Slots, numbers: readonly number[] | undefined): Slots {
  if (!numbers) return all;
  const taken = all.slots.filter((slot) => slot.some(isRunnable) || isExhausted(slot));
  const slots = taken.filter(([task]) => task && numbers.includes(task.slot));
  const missing = Math.max(0, all.desired - taken.length);
  return { desired: Math.min(new Set(numbers).size, slots.length + missing), slots };
}

function slotsOf(tx: ReadTx, service: Service, tasks: readonly Task[]): Slots {
  const bySlot = groupBy(tasks, (task) => slotKey(service, task));
  const desired = replicasOf(service.spec);
  if (desired !== undefined) return { desired, slots: [...bySlot.values()] };
  const nodes = [...tx.all('node')].filter((node) => acceptsTasks(service, node));
  return { desired: nodes.length, slots: nodes.map(({ id }) => bySlot.get(id) ?? []) };
}

/** When the youngest task has run for `periodMs`; undefined if all have. */
function stableAt(
  periodMs: number,
  running: readonly Task[],
  { now, stableFrom }: HealthOptions,
): number | undefined {
  // A start far in the future comes from another leader's clock, and must not stall the rollout.
  const starts = running
    .map(stateSince)
    .concat(stableFrom ?? [])
    .filter((since) => Math.abs(now - since) < periodMs);
  return starts.length > 0 ? starts.reduce((a, b) => Math.max(a, b)) + periodMs : undefined;
}

function crashLoop(
  slots: readonly Task[][],
  { sinceIndex }: HealthOptions,
): Pick<Health, 'state' | 'message' | 'failedTask'> | undefined {
  for (const slot of slots) {
    const current = slot.at(-1);
    const exits = (current ? consecutiveFailures(slot, current) : []).filter(
      (task) => (task.meta?.version?.index ?? 0) > sinceIndex,
    );
    const last = exits.at(-1);
    if (!last || !keepsFailing(exits)) continue;
    return {
      state: 'failed',
      message: `${exits.length} tasks in a row ended: ${exitOf(last)}`,
      failedTask: last.id,
    };
  }
  return undefined;
}

function waitingFor(
  tx: ReadTx,
  tasks: readonly Task[],
): Pick<Health, 'state' | 'message' | 'failedTask' | 'isUnplaced'> {
  const unplaced = tasks.find(isUnplaced);
  if (unplaced) {
    // A wait for a job ends by itself, so it gets the rollout's whole timeout.
    const isStuck = awaitedJobs(tx, unplaced).length === 0;
    return { state: 'updating', message: unplaced.status?.err, isUnplaced: isStuck };
  }
  const task = tasks.findLast((one) => isRunnable(one) && stateOf(one) < TaskState.RUNNING);
  if (!task) return { state: 'updating' };
  if ([TaskReason.AWAITING_PORT, TaskReason.AWAITING_CONTAINER].includes(reasonOf(task)))
    return { state: 'updating', message: task.status?.message };
  const exited = tasks.findLast((one) => one.slot === task.slot && endedByItself(one));
  if (exited && task.desiredState === TaskState.READY) {
    return { state: 'updating', message: `restarting: ${exitOf(exited)}` };
  }
  return { state: 'updating', message: TaskState[stateOf(task)]?.toLowerCase() };
}

function hasProcessStarted(tx: ReadTx, tasks: readonly Task[]): boolean {
  // A process that needs its dependent may exit each time before its PID is reported.
  const hasCrashed = tasks.slice(-2).some((task) => stateOf(task) === TaskState.FAILED);
  return tasks.some((task) => hasStarted(task) && (hasCrashed || !awaitsProcess(tx, task)));
}

function hasStarted(task: Task): boolean {
  const state = stateOf(task);
  return (
    state === TaskState.COMPLETE ||
    (isRunnable(task) && state >= TaskState.STARTING && state <= TaskState.RUNNING)
  );
}

function exitOf(task: Task): string {
  if (task.status?.err) return task.status.err;
  if (isStoppedByUser(task)) return 'a user stopped its container';
  return stateOf(task) === TaskState.COMPLETE ? 'the task exited with 0' : 'the task was stopped';
}
