import { status as Grpc } from '@grpc/grpc-js';
import { abbreviate } from '../../../common/abbreviate.ts';
import {
  type ErrorCode,
  errorMessage,
  MESSAGE_LENGTH_MAX,
  SwarmError,
} from '../../../common/errors.ts';

const NO_LEADER =
  "The swarm does not have a leader. It's possible that too few managers are online. " +
  'Make sure more than half of the managers are online.';

/** What the engine's managers have no code for. */
const WITHOUT_CODE: ReadonlySet<ErrorCode> = new Set(['SWM_NO_LEADER', 'SWM_OUT_OF_SEQUENCE']);

/** What a client gets for something that was thrown: the status, and the body's `message`. */
export function httpErrorOf(error: unknown): { status: number; message: string } {
  if (error instanceof SwarmError) return { status: error.httpStatus, message: textOf(error) };
  const status = (error as { statusCode?: unknown } | null)?.statusCode;
  const known = typeof status === 'number' && status >= 400 && status < 600;
  return {
    status: known ? status : 500,
    message: abbreviate(errorMessage(error), MESSAGE_LENGTH_MAX),
  };
}

/**
 * Resolves with what a manager answers to an operation. The engine asks its managers over gRPC, and
 * shows their refusals with the code of it, which its clients search for: so do these.
 */
export async function fromManager<T>(answer: Promise<T>): Promise<T> {
  try {
    return await answer;
  } catch (error) {
    // These two have it wherever they come from.
    if (!(error instanceof SwarmError) || WITHOUT_CODE.has(error.code)) throw error;
    const { code, hint, message } = error;
    const init = hint === undefined ? { cause: error } : { cause: error, hint };
    throw new SwarmError(code, rpcText(error, message), init);
  }
}

/**
 * A hint follows on a line of its own, so that matching on the message works with and without it. One
 * message is compared as a whole, and has none.
 */
function textOf(error: SwarmError): string {
  if (error.code === 'SWM_NO_LEADER') return withHint(rpcText(error, NO_LEADER), error);
  if (error.code === 'SWM_OUT_OF_SEQUENCE') return rpcText(error, 'update out of sequence');
  return withHint(error.message, error);
}

/** As Go prints an error of gRPC: `rpc error: code = NotFound desc = …`. */
function rpcText({ code, grpcStatus }: SwarmError, text: string): string {
  const name = Grpc[WITHOUT_CODE.has(code) ? Grpc.UNKNOWN : grpcStatus];
  const words = name.split('_').map((word) => `${word.charAt(0)}${word.slice(1).toLowerCase()}`);
  return `rpc error: code = ${words.join('')} desc = ${text}`;
}

function withHint(message: string, { hint }: SwarmError): string {
  return hint ? `${message}\n${hint}` : message;
}

export function badRequest(message: string): SwarmError {
  return new SwarmError('SWM_INVALID_ARGUMENT', message);
}

export function notFound(message: string): SwarmError {
  return new SwarmError('SWM_NOT_FOUND', message);
}

export function forbidden(message: string): SwarmError {
  return new SwarmError('SWM_PERMISSION_DENIED', message);
}

export function conflict(message: string): SwarmError {
  return new SwarmError('SWM_CONFLICT', message);
}

export function notImplemented(message: string): SwarmError {
  return new SwarmError('SWM_NOT_IMPLEMENTED', message);
}
