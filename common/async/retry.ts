import { type Clock, sleep } from './clock.ts';

/** By default every error is retried, without limit. Attempts count from 1. */
export interface RetryPolicy {
  readonly delayMs: number | ((attempt: number) => number);
  readonly attempts?: number;
  /** A failure after this time is final. A running attempt is not interrupted. */
  readonly timeoutMs?: number;
  readonly isRetryable?: (error: unknown) => boolean;
  /** Called before each delay. */
  readonly onRetry?: (error: unknown, attempt: number) => void;
  /** Aborts a delay; its reason is then thrown. */
  readonly signal?: AbortSignal | undefined;
}

/** Calls `operation` until it succeeds. Throws its last error when the policy allows no retry. */
export async function retry<T>(
  clock: Clock,
  policy: RetryPolicy,
  operation: () => Promise<T>,
): Promise<T> {
  const { delayMs, attempts = Infinity, timeoutMs = Infinity, isRetryable = () => true } = policy;
  const deadline = clock.monotonic() + timeoutMs;
  for (let attempt = 1; ; attempt++) {
    try {
      return await operation();
    } catch (error) {
      if (attempt >= attempts || clock.monotonic() >= deadline || !isRetryable(error)) throw error;
      policy.onRetry?.(error, attempt);
    }
    await sleep(clock, typeof delayMs === 'number' ? delayMs : delayMs(attempt), policy.signal);
  }
}
