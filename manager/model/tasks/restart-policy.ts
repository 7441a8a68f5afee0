import { durationMs } from '../../../common/formats/duration.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import {
  RestartPolicy_RestartCondition as Condition,
  type RestartPolicy,
} from '../../../proto/gen/swarm/specs.ts';
import { TaskReason, TaskState } from '../../../proto/gen/swarm/types.ts';
import type { ReadTx } from '../../store/types.ts';
import { isOwnFailure } from './reason.ts';
import { byAge, endedByItself, isRunnable, iterationOf, stateOf, stateSince } from './tasks.ts';

const DEFAULT_RESTART_DELAY_MS = 5_000;

export interface Restart {
  readonly condition: Condition;
  readonly delayMs: number;
  readonly maxAttempts: number;
  /** 0 is for ever. */
  readonly windowMs: number;
}

export function restartOf(policy: RestartPolicy | undefined): Restart {
  const attempts = policy?.maxAttempts ?? 0;
  return {
    condition: policy?.condition ?? Condition.ANY,
    delayMs: durationMs(policy?.delay, DEFAULT_RESTART_DELAY_MS),
    // Each attempt is a stored task, so a number that an earlier release stored may be too high to count to.
    maxAttempts: attempts > CLUSTER_LIMITS.restartAttempts.max ? 0 : attempts,
    windowMs: durationMs(policy?.window, 0),
  };
}

/**
 * What the restart policy says after the end of `task`, given all tasks of its slot. Attempts are
 * counted in the store, not in memory: those with the same spec whose end was not the platform's failure.
 */
export function mayRestart(task: Task, history: readonly Task[]): boolean {
  // It never ran: placing it again is no restart.
  if (task.status?.reason === TaskReason.MISPLACED_PLATFORM) return true;
  const policy = restartOf(task.spec?.restart);
  if (policy.condition === Condition.NONE) return false;
  const needsFailure = policy.condition === Condition.ON_FAILURE || task.jobIteration !== undefined;
  if (needsFailure && stateOf(task) === TaskState.COMPLETE) return false;
  if (policy.maxAttempts === 0 || !isOwnFailure(task)) return true;
  const end = stateSince(task);
  const ends = attempts(task, history).filter(
    (other) => policy.windowMs === 0 || end - stateSince(other) < policy.windowMs,
  );
  return ends.length <= policy.maxAttempts;
}

/** The tasks of a slot that failed by their own fault, with the same spec as `task`. */
function attempts(task: Task, history: readonly Task[]): Task[] {
  return history.filter(
    (other) => isOwnFailure(other) && other.specVersion?.index === task.specVersion?.index,
  );
}

/**
 * The tasks of a slot, given oldest first, by which the restart policy knows that it has to stop:
 * without them the slot would begin anew.
 */
export function restartHistory(slot: readonly Task[]): Task[] {
  const last = slot.at(-1);
  if (!last) return [];
  const { maxAttempts } = restartOf(last.spec?.restart);
  const counted = maxAttempts > 0 ? attempts(last, slot).slice(-(maxAttempts + 1)) : [];
  return isExhausted(slot) || last.wasStopped ? [...counted, last] : counted;
}

/**
 * True when a slot has no task that is meant to run because the last one may not be restarted: it
 * is taken, and stays as it is.
 */
export function isExhausted(slot: readonly Task[]): boolean {
  const last = slot.at(-1);
  if (!last || slot.some(isRunnable) || last.desiredState !== TaskState.SHUTDOWN) return false;
  return !last.wasStopped && !mayRestart(last, slot);
}

/** Whether a new task replaces one that exited or failed, rather than one that was stopped. */
export function isRestart(tx: ReadTx, task: Task): boolean {
  const { serviceId, slot, nodeId } = task;
  if (!serviceId) return false;
  // A global service's tasks are created with their node, and all have slot 0.
  const candidates = tx.find(
    'task',
    slot === 0 && nodeId ? { nodeId } : { slot: { serviceId, slot } },
  );
  const previous = candidates
    .filter((other) => other.serviceId === serviceId && other.id !== task.id)
    .filter((other) => iterationOf(other) === iterationOf(task))
    .filter((other) => other.canary?.id === task.canary?.id)
    .sort(byAge)
    .at(-1);
  return previous !== undefined && endedByItself(previous);
}
