import { isSwarmError, SwarmError } from '../../common/base/errors.ts';

/** Runs `check`, and names `subject` in its error: a request may have many objects. */
export function about<T>(subject: string, check: () => T): T {
  try {
    return check();
  } catch (error) {
    if (!isSwarmError(error)) throw error;
    throw new SwarmError(error.code, `${subject}: ${error.message}`, {
      hint: error.hint,
      cause: error,
    });
  }
}
