import type { Metadata, ServiceError } from '@grpc/grpc-js';
import { SwarmError } from '../../../../common/base/errors.ts';

/** Trailer: after how many milliseconds to ask again. */
const RETRY_KEY = 'swarm-retry-ms';

/** A refusal for now, which says when to ask again. */
export class RetryLater extends SwarmError {
  readonly retryMs: number;

  constructor(message: string, retryMs: number) {
    const seconds = Math.max(1, Math.ceil(retryMs / 1000));
    super('SWM_UNAVAILABLE', `${message}; retry in ${seconds} s`);
    this.retryMs = retryMs;
  }
}

export function setRetryAfter(metadata: Metadata | undefined, error: unknown): void {
  if (error instanceof RetryLater) metadata?.set(RETRY_KEY, String(Math.ceil(error.retryMs)));
}

/** What a manager told with an error of `fromServiceError`, in milliseconds; undefined if nothing. */
export function retryAfterOf(error: unknown): number | undefined {
  const failure = (error as Error | undefined)?.cause as Partial<ServiceError> | undefined;
  const ms = Number(failure?.metadata?.get?.(RETRY_KEY)[0]);
  return Number.isFinite(ms) && ms >= 0 ? ms : undefined;
}
