// The status of each kind of object, as a label and a tone.
import type { NodeRow, ServiceRow, TaskRow } from '../../common/api/dashboard.ts';
import type { Finding, Severity, Verdict } from '../../common/api/health/findings.ts';
import type { StackObject } from '../../common/api/stacks/stack.ts';

export type Tone = 'ok' | 'warn' | 'bad' | 'busy' | 'idle';

export interface Status {
  readonly tone: Tone;
  readonly label: string;
}

/** The managers' judgement of one object. */
export interface Health {
  readonly verdict: Verdict;
  /** Most severe first. */
  readonly findings: readonly Finding[];
}

const VERDICT_TONES: Readonly<Record<Verdict, Tone>> = {
  healthy: 'ok',
  idle: 'idle',
  changing: 'busy',
  degraded: 'warn',
  unknown: 'warn',
  failing: 'bad',
};

export const SEVERITY_TONES: Readonly<Record<Severity, Tone>> = {
  error: 'bad',
  warning: 'warn',
  info: 'busy',
};

/** The API's states of tasks, stacks, job runs, volumes, drains, routes and audit records. Others are transient. */
const STATES: Readonly<Record<Exclude<Tone, 'busy'>, readonly string[]>> = {
  ok: ['running', 'deployed', 'ready', 'succeeded', 'completed', 'owned', 'ok', 'serving', 'valid'],
  warn: [
    'pending',
    'rolled-back',
    'skipped',
    'stale',
    'orphaned',
    'refused',
    'unknown',
    'expiring',
    'warning',
  ],
  bad: [
    'failed',
    'rejected',
    'timed out',
    'missing',
    'unreachable',
    'node removed',
    'blocked',
    'failing',
    'expired',
    'error',
  ],
  idle: [
    'complete',
    'shutdown',
    'stopped',
    'remove',
    'unmanaged',
    'superseded',
    'replaced',
    'released',
    'unclaimed',
    'cancelled',
    'stay',
  ],
};
const TONE_OF_STATE = new Map(
  Object.entries(STATES).flatMap(([tone, states]) => states.map((state) => [state, tone as Tone])),
);
const ENDED_TASK_STATES = ['complete', 'shutdown', 'failed', 'rejected', 'remove', 'orphaned'];

export function stateStatus(state: string): Status {
  return { tone: TONE_OF_STATE.get(state) ?? 'busy', label: state.replaceAll('-', ' ') };
}

export function findingStatus({ severity, kind }: Finding): Status {
  return { tone: SEVERITY_TONES[severity], label: kind.replaceAll('-', ' ') };
}

/** Undefined unless something is wrong. The label names the worst finding. */
export function problemStatus({ verdict, findings: [worst] }: Health): Status | undefined {
  const tone = VERDICT_TONES[verdict];
  if (tone !== 'warn' && tone !== 'bad') return undefined;
  return { tone, label: worst && verdict !== 'unknown' ? findingStatus(worst).label : verdict };
}

export function nodeStatus(
  { state, manager, isDraining, availability }: NodeRow,
  health: Health,
): Status {
  if (state !== 'ready') return { tone: state === 'down' ? 'bad' : 'warn', label: state };
  if (manager === 'unreachable') return { tone: 'bad', label: 'unreachable' };
  if (isDraining) return { tone: 'busy', label: 'draining' };
  const problem = problemStatus(health);
  if (problem) return problem;
  if (availability === 'active') return { tone: 'ok', label: 'ready' };
  return { tone: 'idle', label: availability === 'drain' ? 'drained' : 'paused' };
}

/** A canary replaces no task until it is promoted. */
export function isRollingOut({ update, canary }: ServiceRow): boolean {
  if (canary) return false;
  return update?.state === 'updating' || update?.state === 'rollback_started';
}

/** A rollout that is under way. The findings explain one that has failed. */
export function rolloutStatus(service: ServiceRow): Status | undefined {
  if (!isRollingOut(service)) return undefined;
  const progress = `${service.upToDate} of ${service.desired} tasks are up to date.`;
  return service.update?.state === 'updating'
    ? { tone: 'busy', label: `Updating: ${progress}` }
    : { tone: 'warn', label: `Rolling back: ${progress}` };
}

export function serviceStatus(service: ServiceRow, health: Health): Status {
  const { progress, update, canary } = service;
  const problem = problemStatus(health);
  if (problem) return problem;
  if (service.isStopped) return stateStatus('stopped');
  if (service.isSleeping) return { tone: 'idle', label: 'sleeping' };
  if (canary) {
    const label = canary.awaitsPromotion ? 'awaiting promotion' : `canary at ${canary.share}%`;
    return { tone: 'busy', label };
  }
  if (isRollingOut(service)) {
    return { tone: 'busy', label: update?.state === 'updating' ? 'updating' : 'rolling back' };
  }
  if (progress === 'completed') return stateStatus('completed');
  // A global service keeps its tasks on paused nodes.
  if (progress === 'idle' && service.running === 0) return { tone: 'idle', label: 'no replicas' };
  // Rows arrive sooner than verdicts.
  return progress === 'converging' || health.findings[0]?.serving === false
    ? { tone: 'busy', label: 'starting' }
    : { tone: 'ok', label: 'healthy' };
}

/** For a count of the services' tasks. */
export function tasksTone(services: readonly ServiceRow[]): Tone {
  return services.some(({ progress }) => progress === 'converging') ? 'warn' : 'ok';
}

/** The running tasks of the services, out of those that have not completed. */
export function taskCounts(services: readonly ServiceRow[]): { count: number; of: number } {
  return {
    count: services.reduce((sum, { running }) => sum + running, 0),
    of: services.reduce((sum, { desired, completed }) => sum + Math.max(0, desired - completed), 0),
  };
}

/** The verdict. While nothing is wrong, a rollout or a stop says more. */
export function stackStatus({ State }: Pick<StackObject, 'State'>, verdict: Verdict): Status {
  const problem = problemStatus({ verdict, findings: [] });
  if (problem) return problem;
  const isSettled = State === 'deployed' || State === 'rolled-back' || State === 'unmanaged';
  return isSettled ? { tone: VERDICT_TONES[verdict], label: verdict } : stateStatus(State);
}

export function hasEnded({ state }: TaskRow): boolean {
  return ENDED_TASK_STATES.includes(state);
}

/** The last state that a lost node reported says nothing about the present. */
export function taskStatus(task: TaskRow, node: NodeRow | undefined): Status {
  const isUnknown = node !== undefined && node.state !== 'ready' && !hasEnded(task);
  if (isUnknown) return { tone: 'warn', label: 'unknown' };
  // Unlike a ready node or service, such a task has yet to start.
  return task.state === 'ready' ? { tone: 'busy', label: 'ready' } : stateStatus(task.state);
}

export function utilizationTone(fraction: number): Tone {
  if (fraction >= 0.9) return 'bad';
  return fraction >= 0.75 ? 'warn' : 'busy';
}
