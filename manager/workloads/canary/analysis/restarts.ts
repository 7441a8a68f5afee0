import { plural } from '../../../../common/base/text.ts';
import type { Versions } from './counts.ts';

export interface TaskCounts {
  readonly tasks: number;
  readonly restarts: number;
}

const TOLERATED_RATE_RATIO = 3;
const MIN_RESTARTS = 2;
const MIN_RESTARTS_TO_STOP_EARLY = 3;

/** A rule, since restarts are too few for a test: the restart delay allows a handful per step. */
export function restartFailure(
  { stable, canary }: Versions<TaskCounts>,
  isComplete: boolean,
): string | undefined {
  // A shared outage may hit the new tasks first, so stopping early requires a repeated crash.
  const required = isComplete
    ? MIN_RESTARTS
    : Math.max(MIN_RESTARTS_TO_STOP_EARLY, canary.tasks + 1);
  if (canary.restarts < required) return undefined;
  if (perTask(canary) <= TOLERATED_RATE_RATIO * perTask(stable)) return undefined;
  return `the new version had ${describe(canary)}, the old one ${describe(stable)}`;
}

function perTask({ tasks, restarts }: TaskCounts): number {
  return restarts / Math.max(1, tasks);
}

function describe({ tasks, restarts }: TaskCounts): string {
  return `${plural(restarts, 'restart')} in ${plural(tasks, 'task')}`;
}
