import type { status as GrpcStatus } from '@grpc/grpc-js';
import { abbreviate } from './abbreviate.ts';

/** Copied, and checked by the compiler: importing the values would load grpc-js into swarmctl. */
const Grpc = {
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  NOT_FOUND: 5,
  ALREADY_EXISTS: 6,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  ABORTED: 10,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  DATA_LOSS: 15,
  UNAUTHENTICATED: 16,
} as const satisfies Partial<typeof GrpcStatus>;

/**
 * The error catalogue: what a code means to an HTTP client and to a gRPC peer. docs/reference/errors.md has a
 * row for each; a test compares the two.
 */
export const errorCatalogue = {
  SWM_INVALID_ARGUMENT: { http: 400, grpc: Grpc.INVALID_ARGUMENT },
  SWM_FAILED_PRECONDITION: { http: 400, grpc: Grpc.FAILED_PRECONDITION },
  SWM_UNAUTHENTICATED: { http: 401, grpc: Grpc.UNAUTHENTICATED },
  SWM_PERMISSION_DENIED: { http: 403, grpc: Grpc.PERMISSION_DENIED },
  SWM_NOT_FOUND: { http: 404, grpc: Grpc.NOT_FOUND },
  SWM_CONFLICT: { http: 409, grpc: Grpc.ALREADY_EXISTS },
  SWM_OUT_OF_SEQUENCE: { http: 500, grpc: Grpc.ABORTED },
  SWM_RESOURCE_EXHAUSTED: { http: 500, grpc: Grpc.RESOURCE_EXHAUSTED },
  SWM_NOT_IMPLEMENTED: { http: 501, grpc: Grpc.UNIMPLEMENTED },
  SWM_NOT_MANAGER: { http: 503, grpc: Grpc.UNAVAILABLE },
  SWM_NO_LEADER: { http: 503, grpc: Grpc.UNAVAILABLE },
  SWM_NOT_LEADER: { http: 503, grpc: Grpc.FAILED_PRECONDITION },
  SWM_LEADER_LOST: { http: 503, grpc: Grpc.UNAVAILABLE },
  SWM_UNAVAILABLE: { http: 503, grpc: Grpc.UNAVAILABLE },
  SWM_LOCKED: { http: 503, grpc: Grpc.FAILED_PRECONDITION },
  SWM_TIMEOUT: { http: 500, grpc: Grpc.DEADLINE_EXCEEDED },
  SWM_DAMAGED: { http: 500, grpc: Grpc.DATA_LOSS },
  SWM_NEWER_FORMAT: { http: 400, grpc: Grpc.FAILED_PRECONDITION },
  SWM_INTERNAL: { http: 500, grpc: Grpc.INTERNAL },
} as const;

export const MESSAGE_LENGTH_MAX = 4_096;

export type ErrorCode = keyof typeof errorCatalogue;

export function isErrorCode(value: unknown): value is ErrorCode {
  return typeof value === 'string' && Object.hasOwn(errorCatalogue, value);
}

export interface SwarmErrorInit {
  /** What to do about it, in one sentence; shown after the message. */
  hint?: string;
  cause?: unknown;
}

/**
 * An error that its reader can act on: `message` is a sentence that names what was wanted and what
 * was found.
 */
export class SwarmError extends Error {
  readonly code: ErrorCode;
  readonly hint: string | undefined;

  constructor(code: ErrorCode, message: string, init: SwarmErrorInit = {}) {
    // Messages quote user input, and travel in gRPC trailers, task statuses and logs.
    super(
      abbreviate(message, MESSAGE_LENGTH_MAX),
      init.cause === undefined ? undefined : { cause: init.cause },
    );
    this.name = 'SwarmError';
    this.code = code;
    this.hint = init.hint && abbreviate(init.hint, MESSAGE_LENGTH_MAX);
  }

  get httpStatus(): number {
    return errorCatalogue[this.code].http;
  }

  get grpcStatus(): GrpcStatus {
    return errorCatalogue[this.code].grpc;
  }
}

export function invalid(message: string, hint?: string): SwarmError {
  return new SwarmError('SWM_INVALID_ARGUMENT', message, { hint });
}

export function forbidden(message: string, hint?: string): SwarmError {
  return new SwarmError('SWM_PERMISSION_DENIED', message, { hint });
}

export function conflict(message: string, hint?: string): SwarmError {
  return new SwarmError('SWM_CONFLICT', message, { hint });
}

export function failedPrecondition(message: string, hint?: string): SwarmError {
  return new SwarmError('SWM_FAILED_PRECONDITION', message, { hint });
}

/** True for a `SwarmError` with one of `codes`, or with any code when none is given. */
export function isSwarmError(error: unknown, ...codes: ErrorCode[]): error is SwarmError {
  return error instanceof SwarmError && (codes.length === 0 || codes.includes(error.code));
}

/** The errors that JavaScript throws at faulty code. Those of Node.js's argument checks have a code. */
export function isBug(error: unknown): error is Error {
  const isThrownByEngine = [TypeError, RangeError, ReferenceError].some((k) => error instanceof k);
  return isThrownByEngine && !('code' in (error as Error));
}

/** Called with each error that is reduced to its message, which loses its stack. For `swarmctl --debug`. */
export const errorObservers = new Set<(error: unknown) => void>();

/** The text of anything that was thrown. */
export function errorMessage(error: unknown): string {
  for (const observe of errorObservers) observe(error);
  return error instanceof Error ? error.message : String(error);
}
