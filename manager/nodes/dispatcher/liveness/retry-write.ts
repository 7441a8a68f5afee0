import type { Clock } from '../../../../common/async/clock.ts';
import { retry } from '../../../../common/async/retry.ts';

const RETRY_MS = 1_000;

export interface RetriedWrite {
  readonly write: () => Promise<void>;
  /** Called for the first failure only. */
  readonly onFailure: (error: unknown) => void;
}

/**
 * Repeats a store write until it commits. Rejects only when `signal` is aborted: a leader refuses
 * writes under overload and during a leadership transfer, and may well stay the leader.
 */
export async function retryWrite(
  clock: Clock,
  { write, onFailure }: RetriedWrite,
  signal: AbortSignal,
): Promise<void> {
  const onRetry = (error: unknown, attempt: number) => attempt === 1 && onFailure(error);
  await retry(clock, { delayMs: RETRY_MS, onRetry, signal }, write);
}
