import {
  type ErrorCode,
  errorMessage,
  isSwarmError,
  SwarmError,
} from '../../../../common/base/errors.ts';
import { errorCode } from '../../../../common/base/system-errors.ts';

/** The one message that a helper process sends. */
export interface Reply {
  readonly result?: unknown;
  readonly error?: { code: string; message: string; hint: string | undefined };
}

export function errorReply(error: unknown): Reply {
  const hint = isSwarmError(error) ? error.hint : undefined;
  return { error: { code: errorCode(error), message: errorMessage(error), hint } };
}

/** Returns the operation's result, or throws its error. */
export function resultOf({ error, result }: Reply): unknown {
  if (!error) return result;
  const { code, hint, message } = error;
  if (!code.startsWith('SWM_')) throw Object.assign(new Error(message), { code });
  throw new SwarmError(code as ErrorCode, message, hint ? { hint } : {});
}
