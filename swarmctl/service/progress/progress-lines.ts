// Docker's lines of progress, with what the tasks wait for.

import type { ServiceObject, TaskObject } from '../../../common/api/docker/objects.ts';
import type { ServiceOutcome } from '../../../common/api/health/outcome.ts';
import { taskReasonOf } from '../../../common/api/health/task-reason.ts';
import { volumeWait } from '../../output/objects/volume-notes.ts';

const ENDED = new Set(['complete', 'shutdown', 'failed', 'rejected', 'remove', 'orphaned']);

/** `tasks` give the reason for a wait. */
export function overallLine(
  { Spec, UpdateStatus, JobStatus }: ServiceObject,
  { done, total, isJob, state }: ServiceOutcome,
  tasks: readonly TaskObject[] = [],
): string {
  const withReason = (text: string, reason?: string) => (reason ? `${text} (${reason})` : text);
  if (isJob) {
    const failed = tasks
      .filter(({ JobIteration }) => JobIteration?.Index === JobStatus?.JobIteration.Index)
      .findLast((task) => task.Status.Err && !volumeWait(task));
    return withReason(`job progress: ${done} out of ${total} complete`, failed?.Status.Err);
  }
  if (Spec.Mode?.Global && total === 0 && state !== 'succeeded')
    return 'overall progress: waiting for new tasks';
  const prefix = UpdateStatus?.State?.startsWith('rollback_') ? 'rolling back update: ' : '';
  const reason = tasks.some(volumeWait) ? '' : waitingReason(tasks);
  return withReason(`overall progress: ${prefix}${done} out of ${total} tasks`, reason);
}

export function verifyLine({ stableInMs = 0 }: ServiceOutcome): string {
  return `verify: Waiting ${Math.ceil(stableInMs / 1000)} seconds to verify that tasks are stable...`;
}

/** The newest error of a task that waits. */
export function waitingReason(tasks: readonly TaskObject[]): string {
  return (
    tasks.findLast((task) => !ENDED.has(task.DesiredState) && task.Status.Err)?.Status.Err ?? ''
  );
}

/** What the starting tasks wait for. */
export function listenWaitLines(tasks: readonly TaskObject[]): string[] {
  const task = tasks.find(
    ({ Status }) =>
      taskReasonOf({ Status }) === 'awaiting-port' ||
      (Status.State === 'starting' && Status.Reason === 'awaiting-response'),
  );
  return task ? [`  ${task.Status.Message}`] : [];
}
