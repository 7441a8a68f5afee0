// Whether a change to one service is over. `healthOf` says how far it is, and the conditions say why.

import {
  CRASHES,
  ERROR_GRACE_MS,
  type Finding,
  SERVING_FAULTS,
  START_BLOCKERS,
  UPDATE_FAULTS,
} from '../../../common/api/health/findings.ts';
import type {
  Judgement,
  OutcomeReason,
  ServiceOutcome,
  SlotProgress,
} from '../../../common/api/health/outcome.ts';
import { FINDING_LIMITS } from '../../../common/limits/findings.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { type Health, healthOf } from '../../model/health/convergence.ts';
import { isUpdatePaused, isUpdating, rolloutOf } from '../../model/releases/facts.ts';
import { activeCanary, stableVersionOf } from '../../model/services/canary.ts';
import { isJob, replicasOf } from '../../model/specs/modes.ts';
import { endedByItself, stateSince } from '../../model/tasks/tasks.ts';
import type { ReadTx } from '../../store/types.ts';
import { toFinding } from '../findings/condition.ts';
import type { Context } from '../findings/context.ts';
import { serviceRef } from '../findings/describe.ts';
import { diagnoseWorkload } from '../findings/services/service-findings.ts';
import { slotProblem, slotsOf } from '../findings/tasks/slot-problems.ts';
import { taskFindings } from '../findings/tasks/task-findings.ts';

/** An `OutcomeQuery`, for one service. */
interface Scope {
  readonly slots?: readonly number[] | undefined;
  readonly release?: boolean | undefined;
  readonly since?: number | undefined;
  readonly stableMs?: number | undefined;
}

interface Evidence {
  readonly health: Health;
  readonly serving: boolean | undefined;
  readonly findings: readonly Finding[];
  /** Why slots in the scope have no running task. */
  readonly obstacles: readonly Finding[];
}

const IDLE: Judgement = { state: 'succeeded', reason: 'idle' };
const COMPLETED: Judgement = { state: 'succeeded', reason: 'completed' };
const RUNNING: Judgement = { state: 'succeeded', reason: 'running' };

export function serviceOutcome(context: Context, service: Service, scope: Scope): ServiceOutcome {
  const { object, serving, findings: conditions } = diagnoseWorkload(context, service);
  const findings = conditions.map(toFinding);
  const health = healthIn(context.tx, service, scope, context.now);
  const obstacles = (scope.slots ? slotFindings(context, service, scope.slots) : findings)
    .filter(isObstacle)
    // The next restart decides on a failure from before, unless none is allowed.
    .filter((finding) => health.isExhausted || !endedBefore(context.tx, finding, scope));
  return {
    id: object.id,
    name: object.name,
    isJob: isJob(service),
    ...judge(service, { health, serving, findings, obstacles }, scope, context.now),
    done: health.upToDate,
    total: health.desired,
    serving,
    hasCrashed: findings.some(({ kind }) => CRASHES.includes(kind)),
    warnings: findings.filter(isServingFault).slice(0, FINDING_LIMITS.outcomeWarnings.max),
    update: findings.find(isUpdateFault),
    cutRequests: findings.find(({ kind }) => kind === 'requests-cut'),
  };
}

/** How far the slots are at this moment, for a view that gets the conditions separately. */
export function slotProgress(tx: ReadTx, service: Service): SlotProgress {
  const { upToDate, desired, hasCompleted } = healthIn(tx, service, { stableMs: 0 }, 0);
  if (upToDate < desired) return 'converging';
  if (desired === 0) return 'idle';
  return hasCompleted ? 'completed' : 'running';
}

function healthIn(tx: ReadTx, service: Service, scope: Scope, now: number): Health {
  const { release, slots, stableMs, since } = scope;
  return healthOf(tx, release ? service : stableVersionOf(service), {
    now,
    // The conditions report a crash loop, with its grace.
    sinceIndex: Infinity,
    ignoresUpdate: !release,
    slots,
    stableMs,
    stableFrom: since,
  });
}

function judge(service: Service, evidence: Evidence, scope: Scope, now: number): Judgement {
  const { health, findings, obstacles } = evidence;
  // Only replicas resume in their slots.
  if (service.stopped || (scope.slots && replicasOf(service.spec) === undefined)) return IDLE;
  if (isJob(service)) return judgeJob(service, evidence);
  const isRollingOut = scope.release && (isUpdating(service) || activeCanary(service));
  const { keptTasks, message } = rolloutOf(service) ?? {};
  if (scope.release && !isRollingOut && (isUpdatePaused(service) || keptTasks))
    return {
      state: 'failed',
      reason: 'update-halted',
      message,
      cause: findings.find(isUpdateFault),
    };

  const doubt = obstacles.find(
    ({ kind }) => kind === 'task-state-unknown' || kind === 'no-eligible-node',
  );
  if (health.upToDate === health.desired && !doubt) {
    if (health.stableAt !== undefined)
      return { state: 'pending', reason: 'verifying', stableInMs: health.stableAt - now };
    if (health.state === 'ready') return judgeServing(evidence, scope);
  }
  // The orchestrator decides on the failures of an update, but a wait for data needs a person.
  const error = obstacles.find(lacksData) ?? (isRollingOut ? undefined : obstacles.find(isError));
  if (health.state === 'failed' && !isRollingOut) {
    return health.isExhausted
      ? exhausted(evidence)
      : { state: 'failed', reason: 'blocked', message: health.message, graceMs: ERROR_GRACE_MS };
  }
  if (error) return failedBy(error);
  const cause = doubt ?? obstacles.find(({ severity }) => severity !== 'info');
  return {
    state: 'pending',
    reason: 'converging',
    message: doubt?.summary ?? health.message,
    cause,
  };
}

/** A job fails when its restart policy gives up. */
function judgeJob({ cronStatus }: Service, evidence: Evidence): Judgement {
  const { health, obstacles } = evidence;
  if (health.state === 'failed') return exhausted(evidence);
  const ofData = obstacles.find(lacksData);
  if (ofData) return failedBy(ofData);
  const cause = obstacles.find(({ kind }) => START_BLOCKERS.includes(kind));
  if (health.state === 'ready' && !cause) return cronStatus ? IDLE : COMPLETED;
  return {
    state: 'pending',
    reason: 'converging',
    message: cause?.summary ?? health.message,
    cause,
  };
}

/** For a service whose slots all run steadily, or have completed. */
function judgeServing({ health, serving, findings }: Evidence, { release }: Scope): Judgement {
  if (health.desired === 0) return IDLE;
  if (health.hasCompleted) return COMPLETED;
  if (serving !== false) return RUNNING;
  if (release) {
    // Nothing tells a new release's wrong port from a server that is still starting, so that only warns.
    const fault = findings.find(
      (one) =>
        isServingFault(one) && one.kind !== 'not-listening' && one.kind !== 'partly-listening',
    );
    return fault ? { ...failedBy(fault, 'not-serving'), graceMs: undefined } : RUNNING;
  }
  // The last update may have paused for the very outage that has just been mended.
  const causes = findings.filter(({ kind }) => kind !== 'update-paused');
  const error = causes.find(isError);
  if (error) return failedBy(error, 'not-serving');
  const cause = causes.find((one) => !isUpdateFault(one)) ?? causes[0];
  return { state: 'pending', reason: 'not-serving', message: cause?.summary, cause };
}

function exhausted({ health, obstacles }: Evidence): Judgement {
  const cause = obstacles.find(
    ({ kind }) => kind === 'restarts-exhausted' || kind === 'job-failed',
  );
  return { state: 'failed', reason: 'tasks-failing', message: health.message, cause };
}

function failedBy(cause: Finding, reason = reasonOf(cause)): Judgement {
  const message = (reason === 'tasks-failing' && cause.task?.error) || cause.summary;
  return { state: 'failed', reason, message, cause, graceMs: cause.graceMs ?? ERROR_GRACE_MS };
}

function reasonOf({ kind, task }: Finding): OutcomeReason {
  if (kind === 'volume-unavailable') return 'no-data';
  if (kind === 'unschedulable' || kind === 'unallocated' || kind === 'no-eligible-node')
    return 'unplaced';
  return task ? 'tasks-failing' : 'blocked';
}

function slotFindings(context: Context, service: Service, slots: readonly number[]): Finding[] {
  const problems = slotsOf(context, service)
    .filter(([task]) => task && slots.includes(task.slot))
    .flatMap((slot) => slotProblem(context, service, slot) ?? []);
  return taskFindings(context, serviceRef(service), problems).map(toFinding);
}

function endedBefore(tx: ReadTx, finding: Finding, { since = -Infinity }: Scope): boolean {
  const task = tx.get('task', finding.task?.id ?? '');
  return task !== undefined && endedByItself(task) && stateSince(task) <= since;
}

/** The conditions of slots have a grace, unlike those of updates, routes and copies. */
function isObstacle(finding: Finding): boolean {
  return (
    finding.graceMs !== undefined && !isServingFault(finding) && finding.kind !== 'data-left-behind'
  );
}

const isError = ({ severity }: Finding): boolean => severity === 'error';
const isServingFault = ({ kind }: Finding): boolean => SERVING_FAULTS.includes(kind);
const isUpdateFault = ({ kind }: Finding): boolean => UPDATE_FAULTS.includes(kind);
const lacksData = (one: Finding): boolean => one.kind === 'volume-unavailable' && isError(one);
