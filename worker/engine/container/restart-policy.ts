import { type ErrorCode, isSwarmError } from '../../../common/errors.ts';
import type { ContainerRecord } from './record.ts';

const DELAY_MIN_MS = 100;
const DELAY_MAX_MS = 60_000;
/** A run this long shows that the container works: the delay begins anew. */
const STABLE_MS = 10_000;
/** Between attempts that failed for what a container has no part in. */
export const WAIT_MAX_MS = 2_000;
const WAITING: readonly ErrorCode[] = [
  'SWM_LEADER_LOST',
  'SWM_NOT_FOUND',
  'SWM_NO_LEADER',
  'SWM_NOT_LEADER',
  'SWM_TIMEOUT',
  'SWM_UNAVAILABLE',
];

/** Whether the engine starts a container again that ended by itself. Tasks are the agent's matter. */
export function shouldRestart(record: ContainerRecord, exitCode: number): boolean {
  if (record.taskId || record.stoppedByUser) return false;
  const { Name = '', MaximumRetryCount = 0 } = record.hostConfig.RestartPolicy ?? {};
  if (Name === 'always' || Name === 'unless-stopped') return true;
  if (Name !== 'on-failure' || exitCode === 0) return false;
  return MaximumRetryCount === 0 || record.restartCount < MaximumRetryCount;
}

/**
 * Whether a daemon that comes up starts a container that does not run: `always` does so even when a
 * user stopped it, the others as after an exit.
 */
export function shouldStartAtBoot(
  record: ContainerRecord,
  exitCode = record.state.exitCode,
): boolean {
  const { status } = record.state;
  // Never started, or half removed.
  if (status === 'created' || status === 'dead') return false;
  const isAlways = record.hostConfig.RestartPolicy?.Name === 'always';
  return shouldRestart(isAlways ? { ...record, stoppedByUser: false } : record, exitCode);
}

/** Whether a start failed for want of something that may yet come: managers, or their network. */
export function isWaiting(error: unknown): boolean {
  return isSwarmError(error, ...WAITING);
}

/** Exponential: doubles with each short run. `previous` is 0 for the first. */
export function restartDelay(previousMs: number, ranForMs: number): number {
  if (previousMs === 0 || ranForMs >= STABLE_MS) return DELAY_MIN_MS;
  return Math.min(previousMs * 2, DELAY_MAX_MS);
}
