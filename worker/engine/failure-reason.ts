// Marks an error with the reason that a task's status gives for it. The error keeps its class, code and text.

import { TaskReason } from '../../proto/gen/swarm/types.ts';
import { isInterrupted } from '../runtime/containerd/errors.ts';
import { isDiskFull } from '../runtime/image/store/disk-full.ts';

const reasons = new WeakMap<Error, TaskReason>();

/** An earlier mark stays, also that of a cause: the code nearest to a failure knows it best. */
export function withReason<E>(error: E, reason: TaskReason): E {
  if (error instanceof Error) reasons.set(error, markOf(error) ?? reason);
  return error;
}

/** For `catch`: the step failed for `reason`, unless the disk or containerd broke it. */
export function failedFor(reason: TaskReason): (error: unknown) => never {
  return (error) => {
    throw withReason(error, platformReason(error) ?? reason);
  };
}

export function failureReason(error: unknown): TaskReason {
  return markOf(error) ?? platformReason(error) ?? TaskReason.OTHER;
}

/** The error, and then its causes. */
export function causesOf(error: unknown): Error[] {
  return error instanceof Error ? [error, ...causesOf(error.cause)] : [];
}

function markOf(error: unknown): TaskReason | undefined {
  return causesOf(error)
    .map((one) => reasons.get(one))
    .find((reason) => reason !== undefined);
}

function platformReason(error: unknown): TaskReason | undefined {
  const causes = causesOf(error);
  if (causes.some(isDiskFull)) return TaskReason.DISK_FULL;
  return causes.some(isInterrupted) ? TaskReason.RUNTIME_FAILED : undefined;
}
