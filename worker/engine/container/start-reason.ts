// Why a container did not start. The patterns match the texts of containerd and runc.

import { existsSync } from 'node:fs';
import { isSwarmError } from '../../../common/base/errors.ts';
import { errorCode } from '../../../common/base/system-errors.ts';
import { TaskReason } from '../../../proto/gen/swarm/types.ts';
import { callMessage, isCallFailure, isRuntimeBroken } from '../../runtime/containerd/errors.ts';
import { causesOf, failedFor, failureReason, withReason } from '../failure-reason.ts';
import type { ContainerRecord } from '../record/record.ts';

export const mountFailed: (error: unknown) => never = failedFor(TaskReason.MOUNT_FAILED);

export function networkFailed(error: unknown): never {
  if (causesOf(error).some((one) => errorCode(one) === 'EADDRINUSE'))
    throw withReason(error, TaskReason.PORT_IN_USE);
  const isOfSpec = isSwarmError(
    error,
    'SWM_INVALID_ARGUMENT',
    'SWM_FAILED_PRECONDITION',
    'SWM_NOT_FOUND',
    'SWM_CONFLICT',
    'SWM_NOT_IMPLEMENTED',
  );
  if (isOfSpec) throw error;
  return failedFor(TaskReason.NETWORK_FAILED)(error);
}

export function withStartReason(error: unknown, { injected }: ContainerRecord): unknown {
  const call = causesOf(error).find(isCallFailure);
  if (!call || failureReason(error) !== TaskReason.OTHER) return error;
  // Secrets are on a tmpfs, so a container that was created before a reboot has lost them.
  if (injected.some(({ source }) => !existsSync(source)))
    return withReason(error, TaskReason.HOST_REBOOTED);
  if (isRuntimeBroken(call)) return withReason(error, TaskReason.RUNTIME_FAILED);
  if (/executable file|exec format error|exec: /.test(callMessage(call)))
    return withReason(error, TaskReason.BAD_COMMAND);
  if (/\bmount(ing)?\b/.test(callMessage(call))) return withReason(error, TaskReason.MOUNT_FAILED);
  return error;
}
