import { status as Grpc } from '@grpc/grpc-js';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { abbreviate } from '../../../common/base/abbreviate.ts';
import {
  type ErrorCode,
  errorMessage,
  isErrorCode,
  MESSAGE_LENGTH_MAX,
  SwarmError,
} from '../../../common/base/errors.ts';

const NO_LEADER =
  "The swarm does not have a leader. It's possible that too few managers are online. " +
  'Make sure more than half of the managers are online.';

/** Docker reports these with the gRPC code `Unknown`. */
const WITHOUT_CODE: ReadonlySet<ErrorCode> = new Set(['SWM_NO_LEADER', 'SWM_OUT_OF_SEQUENCE']);

/** For errors that have a status but no code: Fastify's, and those from nodes of an older release. */
const CODE_BY_STATUS: Readonly<Record<number, ErrorCode>> = {
  401: 'SWM_UNAUTHENTICATED',
  403: 'SWM_PERMISSION_DENIED',
  404: 'SWM_NOT_FOUND',
  408: 'SWM_TIMEOUT',
  409: 'SWM_CONFLICT',
  501: 'SWM_NOT_IMPLEMENTED',
  502: 'SWM_UNAVAILABLE',
  503: 'SWM_UNAVAILABLE',
  504: 'SWM_TIMEOUT',
};

/** The body of every error response. Docker's has only `message`; its clients ignore `code`. */
export interface ErrorBody {
  readonly message: string;
  readonly code: ErrorCode;
}

/** The response status and body fields for anything that was thrown. */
export function httpErrorOf(error: unknown): ErrorBody & { readonly status: number } {
  if (error instanceof SwarmError) {
    return { status: error.httpStatus, message: textOf(error), code: error.code };
  }
  const { statusCode, code } = (error ?? {}) as { statusCode?: unknown; code?: unknown };
  const isErrorStatus = typeof statusCode === 'number' && statusCode >= 400 && statusCode < 600;
  const status = isErrorStatus ? statusCode : 500;
  return {
    status,
    message: abbreviate(errorMessage(error), MESSAGE_LENGTH_MAX),
    code: isErrorCode(code) ? code : fallbackCode(status, code),
  };
}

function fallbackCode(status: number, errno: unknown): ErrorCode {
  if (errno === 'ENOSPC' || errno === 'EDQUOT') return 'SWM_RESOURCE_EXHAUSTED';
  return CODE_BY_STATUS[status] ?? (status < 500 ? 'SWM_INVALID_ARGUMENT' : 'SWM_INTERNAL');
}

/**
 * Awaits a control operation. Docker calls its managers over gRPC and prefixes their errors with the
 * gRPC code. Clients match on that prefix, so it is added here too.
 */
export async function fromManager<T>(answer: Promise<T>): Promise<T> {
  try {
    return await answer;
  } catch (error) {
    // `textOf` adds the prefix to these.
    if (!(error instanceof SwarmError) || WITHOUT_CODE.has(error.code)) throw error;
    const { code, hint, message } = error;
    // A role's refusal reads the same from the guard and from the leader.
    if (message.startsWith('permission denied: ')) throw error;
    const init = hint === undefined ? { cause: error } : { cause: error, hint };
    throw new SwarmError(code, rpcText(error, message), init);
  }
}

/**
 * The hint goes on its own line, so that matches on the message still work. Clients compare "update out
 * of sequence" as a whole, so it has no hint.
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

export function notFound(message: string): SwarmError {
  return new SwarmError('SWM_NOT_FOUND', message);
}

export function notImplemented(message: string): SwarmError {
  return new SwarmError('SWM_NOT_IMPLEMENTED', message);
}

export function notFoundHandler(_request: FastifyRequest, reply: FastifyReply) {
  return reply
    .code(404)
    .send({ message: 'page not found', code: 'SWM_NOT_FOUND' } satisfies ErrorBody);
}
