import { backoffMs } from '../../../common/async/backoff.ts';
import { type ErrorCode, isSwarmError } from '../../../common/base/errors.ts';
import type { ContainerRecord } from '../record/record.ts';

const DELAY_MIN_MS = 100;
const DELAY_MAX_MS = 60_000;
/** A run at least this long resets the restart backoff. */
const STABLE_MS = 10_000;
/** The maximum delay between starts that fail on an external dependency. */
export const WAIT_MAX_MS = 2_000;
const WAITING: readonly ErrorCode[] = [
  'SWM_LEADER_LOST',
  'SWM_NOT_FOUND',
  'SWM_NO_LEADER',
  'SWM_NOT_LEADER',
  'SWM_TIMEOUT',
  'SWM_UNAVAILABLE',
];

/** Whether the engine restarts a container that exited by itself. Tasks are left to the agent. */
export function shouldRestart(record: ContainerRecord, exitCode: number): boolean {
  if (record.taskId || record.stoppedByUser) return false;
  const { Name = '', MaximumRetryCount = 0 } = record.hostConfig.RestartPolicy ?? {};
  if (Name === 'always' || Name === 'unless-stopped') return true;
  if (Name !== 'on-failure' || exitCode === 0) return false;
  return MaximumRetryCount === 0 || record.restartCount < MaximumRetryCount;
}

/**
 * Whether to start a stopped container when the daemon starts. `always` does so even if a user
 * stopped it; other policies decide as after an exit.
 */
export function shouldStartAtBoot(
  record: ContainerRecord,
  exitCode = record.state.exitCode,
): boolean {
  const { status } = record.state;
  // Never started, or partially removed.
  if (status === 'created' || status === 'dead') return false;
  const isAlways = record.hostConfig.RestartPolicy?.Name === 'always';
  return shouldRestart(isAlways ? { ...record, stoppedByUser: false } : record, exitCode);
}

/** Whether a start failed on a dependency that may yet appear: the managers or a swarm network. */
export function isWaiting(error: unknown): boolean {
  return isSwarmError(error, ...WAITING);
}

/** Exponential backoff: doubles after each short run. `previousMs` is 0 for the first restart. */
export function restartDelay(previousMs: number, ranForMs: number): number {
  if (previousMs === 0 || ranForMs >= STABLE_MS) return DELAY_MIN_MS;
  // Continues from the previous delay, not from a count: `WAIT_MAX_MS` may have capped it.
  return backoffMs({ initialMs: previousMs, maxMs: DELAY_MAX_MS }, 2);
}
