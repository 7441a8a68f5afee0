import { retry } from '../../../../common/async/retry.ts';
import { errorMessage } from '../../../../common/base/errors.ts';
import type { ControllerComponents } from '../../../controller/controller.ts';

const RETRY_MS = 1_000;

/**
 * Repeats a store write until it commits. Rejects only when `signal` is aborted: a leader refuses
 * writes under overload and during a leadership transfer, and may well stay the leader. Only the
 * first failure is logged.
 */
export async function retryWrite(
  { clock, logger }: ControllerComponents,
  { nodeId, warning, signal }: { nodeId: string; warning: string; signal: AbortSignal },
  write: (now: Date) => Promise<void>,
): Promise<void> {
  const onRetry = (error: unknown, attempt: number) =>
    attempt === 1 && logger.warn({ nodeId, err: errorMessage(error) }, warning);
  await retry(clock, { delayMs: RETRY_MS, onRetry, signal }, () => write(new Date(clock.now())));
}
