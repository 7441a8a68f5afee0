import { HOST_REBOOTED, RUNTIME_FAILED } from '../../../common/workloads/tasks/errors.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskReason } from '../../../proto/gen/swarm/types.ts';
import { withReason } from '../../engine/failure-reason.ts';
import type { ContainerState } from '../../engine/types.ts';
import { TaskExitError } from '../controller.ts';

interface Exit extends Partial<Pick<ContainerState, 'lostWith' | 'oomKilled'>> {
  readonly exitCode: number;
  readonly error?: string | undefined;
  readonly stoppedByUser?: boolean | undefined;
}

/** For an exit with another code than 0. `oomKill` is the text for one by the OOM killer. */
export function exitError(task: Task, exit: Exit, oomKill: string): TaskExitError {
  const failure = (reason: TaskReason, cause?: string) =>
    withReason(new TaskExitError(exit.exitCode, exit.error, cause), reason);
  if (exit.lostWith === 'host') return failure(TaskReason.HOST_REBOOTED, HOST_REBOOTED);
  if (exit.oomKilled) return failure(TaskReason.OOM_KILLED, oomKill);
  if (exit.lostWith === 'runtime') return failure(TaskReason.RUNTIME_FAILED, RUNTIME_FAILED);
  // A job may have filled the disk itself, and would repeat its work without end.
  const isJob = Boolean(task.jobIteration || task.oneOff);
  if (exit.lostWith === 'disk' && !isJob) return failure(TaskReason.DISK_FULL);
  return failure(exitReason(task, exit.stoppedByUser));
}

/** A one-off job's client forwards signals, and expects only the exit code. */
export function exitReason(task: Task, stoppedByUser: boolean | undefined): TaskReason {
  return stoppedByUser && !task.oneOff ? TaskReason.STOPPED : TaskReason.EXITED;
}

export function lostWithHost(): Error {
  return withReason(new Error(HOST_REBOOTED), TaskReason.HOST_REBOOTED);
}
