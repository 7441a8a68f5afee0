/** What the system calls its refusal, such as ENOENT; '' for errors that no system call made. */
export function errorCode(error: unknown): string {
  // gRPC errors, DOMExceptions and the exits of child processes have numeric codes.
  const code = (error as { code?: unknown } | null | undefined)?.code;
  return typeof code === 'string' ? code : '';
}

/** For `catch`: undefined if the file does not exist. Any other error does not prove that, and is rethrown. */
export function ignoreMissing(error: unknown): undefined {
  if (errorCode(error) !== 'ENOENT') throw error;
}

/** The result of a synchronous call; undefined if it fails with one of `codes`. */
export function ignoringErrors<T>(codes: readonly string[], call: () => T): T | undefined {
  try {
    return call();
  } catch (error) {
    if (codes.includes(errorCode(error))) return undefined;
    throw error;
  }
}
