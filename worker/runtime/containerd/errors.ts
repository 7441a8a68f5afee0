import { type ServiceError, status } from '@grpc/grpc-js';

/** True for a failed gRPC call with one of `codes`. */
function hasStatus(error: unknown, ...codes: status[]): boolean {
  const code = (error as Partial<ServiceError> | undefined)?.code;
  return typeof code === 'number' && codes.includes(code);
}

export const isNotFound = (error: unknown): boolean => hasStatus(error, status.NOT_FOUND);

export const isAlreadyExists = (error: unknown): boolean => hasStatus(error, status.ALREADY_EXISTS);

/** The thing is not in the state that the call needs, or bytes are not what their digest says. */
export const isRefused = (error: unknown): boolean => hasStatus(error, status.FAILED_PRECONDITION);

/** Somebody else is writing the same just now. */
export const isLocked = (error: unknown): boolean =>
  hasStatus(error, status.UNAVAILABLE) && / locked\b/.test(callMessage(error));

export const isUnavailable = (error: unknown): boolean =>
  hasStatus(error, status.UNAVAILABLE, status.CANCELLED);

/** A shim died a moment ago: containerd will soon not know its task any more. */
export const isShimGone = (error: unknown): boolean => /ttrpc: closed/.test(callMessage(error));

/** containerd or the shim died while it worked on the call. */
export const isInterrupted = (error: unknown): boolean => isUnavailable(error) || isShimGone(error);

/** The shim or the OCI runtime is missing, or died without an error of its own. */
export const isRuntimeBroken = (error: unknown): boolean =>
  isInterrupted(error) ||
  /failed to (start shim|resolve runtime path)|did not terminate successfully|fork\/exec |exec: "runc"/.test(
    callMessage(error),
  );

/** The call was made, and failed. */
export const isCallFailure = (error: unknown): boolean =>
  typeof (error as Partial<ServiceError> | undefined)?.code === 'number';

/** For clean-up, where the thing may be gone already. */
export async function ignoreNotFound(promise: Promise<unknown>): Promise<void> {
  try {
    await promise;
  } catch (error) {
    if (!isNotFound(error)) throw error;
  }
}

/** The text of a failed call, without gRPC's "2 UNKNOWN: ". */
export function callMessage(error: unknown): string {
  const details = (error as Partial<ServiceError> | undefined)?.details;
  return details || (error instanceof Error ? error.message : String(error));
}
