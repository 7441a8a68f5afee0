import { errorMessage } from '../../../common/base/errors.ts';
import { withoutHiddenValues } from '../../../common/workloads/hidden-values.ts';
import { TaskReason } from '../../../proto/gen/swarm/types.ts';
import { causesOf, failureReason } from '../../engine/failure-reason.ts';
import { type Cause, SidecarError, TaskExitError } from '../controller.ts';

export interface FailureStatus extends Cause {
  readonly err: string;
  readonly exitCode?: number;
}

/** What a task's status says about an error. */
export function failureStatus(error: unknown): FailureStatus {
  const reason = failureReason(error);
  const sidecar = error instanceof SidecarError ? error.sidecar : undefined;
  const exit = causesOf(error).find((one) => one instanceof TaskExitError);
  // The API shows health check output by role.
  const isCheckOutput = reason === TaskReason.UNHEALTHY && !sidecar;
  return {
    err: isCheckOutput ? errorMessage(error) : withoutHiddenValues(errorMessage(error)),
    reason,
    ...(sidecar && { sidecar }),
    ...(exit && { exitCode: exit.exitCode }),
  };
}
