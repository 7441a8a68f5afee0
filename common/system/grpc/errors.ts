import { Metadata, type ServiceError, status } from '@grpc/grpc-js';
import {
  type ErrorCode,
  errorCatalogue,
  errorMessage,
  isSwarmError,
  SwarmError,
} from '../../base/errors.ts';

const CODE_KEY = 'swm-code';
const HINT_KEY = 'swm-hint-bin';

/** Converts an error for a gRPC handler's callback, so that the caller gets the same `SwarmError`. */
export function toServiceError(error: unknown): Partial<ServiceError> {
  const known = error instanceof SwarmError;
  const metadata = new Metadata();
  metadata.set(CODE_KEY, known ? error.code : 'SWM_INTERNAL');
  if (known && error.hint) metadata.set(HINT_KEY, Buffer.from(error.hint));
  return {
    code: known ? error.grpcStatus : status.INTERNAL,
    details: errorMessage(error),
    message: errorMessage(error),
    metadata,
  };
}

/** The `SwarmError` behind a failed gRPC call; calls that never reached a handler are UNAVAILABLE. */
export function fromServiceError(error: unknown): SwarmError {
  if (error instanceof SwarmError) return error;
  const failure = error as Partial<ServiceError>;
  const code = codeOf(failure);
  const hint = failure.metadata?.get?.(HINT_KEY)[0]?.toString();
  const message = plainText(failure.details || errorMessage(error));
  if (code && code in errorCatalogue) return errorOfCode(code, message, hint, error);
  return new SwarmError(codeOfStatus(failure.code), message, { cause: error });
}

/** Rebuilds a `SwarmError` reported by a peer; SWM_INTERNAL if its code is not in the catalogue. */
export function errorOfCode(
  code: string,
  message: string,
  hint?: string,
  cause?: unknown,
): SwarmError {
  const known = code in errorCatalogue ? (code as ErrorCode) : 'SWM_INTERNAL';
  return new SwarmError(known, message, { cause, ...(hint ? { hint } : {}) });
}

/**
 * Whether this error of `fromServiceError` means that the call never got a connection, as opposed
 * to losing one. The server has then not seen the call. False if the server itself reports a failed
 * connection of its own.
 */
export function neverConnected(error: unknown): boolean {
  if (!isSwarmError(error, 'SWM_UNAVAILABLE') || !NOT_CONNECTED.test(error.message)) return false;
  const failure = error.cause as Partial<ServiceError> | undefined;
  return failure !== undefined && codeOf(failure) === undefined;
}

/** Whether the error came from the server's handler rather than from the transport. */
export function isFromHandler(failure: Partial<ServiceError>): boolean {
  return codeOf(failure) !== undefined;
}

const NOT_CONNECTED = /^No connection (to |established)/;

/** The error code set by the server's handler; undefined if no handler was reached. */
function codeOf(failure: Partial<ServiceError>): string | undefined {
  return failure.metadata?.get?.(CODE_KEY)[0]?.toString();
}

// Error texts of grpc-js, and of Node.js embedded in them.
const NO_CONNECTION =
  /^No connection established\. Last error: (?:Error: )?(.*)\. Resolution note:/s;
const NO_NAME = /^Name resolution failed for target (?:dns:)?(.*)$/;
const CONNECT = /^connect (E[A-Z]+) (\S+)/;
const REASONS: Readonly<Record<string, string>> = {
  EACCES: 'permission denied',
  ECONNREFUSED: 'connection refused',
  EHOSTUNREACH: 'no route to host',
  ENOENT: 'no such socket',
  ENETUNREACH: 'network is unreachable',
  ETIMEDOUT: 'timed out',
};

/** Rewrites common grpc-js errors in readable form; leaves others unchanged. */
function plainText(details: string): string {
  const unresolved = NO_NAME.exec(details);
  if (unresolved) return `No connection to ${unresolved[1]}: its name cannot be resolved`;
  const failed = NO_CONNECTION.exec(details);
  if (!failed) return details;
  const [, code = '', addr] = CONNECT.exec(failed[1] as string) ?? [];
  return addr
    ? `No connection to ${addr}: ${REASONS[code] ?? code}`
    : `No connection established: ${failed[1]}`;
}

function codeOfStatus(grpc: status | undefined): ErrorCode {
  switch (grpc) {
    case status.UNAVAILABLE:
    case status.CANCELLED:
      return 'SWM_UNAVAILABLE';
    case status.DEADLINE_EXCEEDED:
      return 'SWM_TIMEOUT';
    case status.UNAUTHENTICATED:
      return 'SWM_UNAUTHENTICATED';
    case status.PERMISSION_DENIED:
      return 'SWM_PERMISSION_DENIED';
    case status.NOT_FOUND:
      return 'SWM_NOT_FOUND';
    default:
      return 'SWM_INTERNAL';
  }
}
