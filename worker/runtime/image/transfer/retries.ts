import type { Clock } from '../../../../common/async/clock.ts';
import { retry } from '../../../../common/async/retry.ts';
import { isSwarmError } from '../../../../common/base/errors.ts';
import type { Logger } from '../../../../common/log/logger.ts';
import { isDiskFull } from '../store/disk-full.ts';
import type { LayerProgress } from './layer-progress.ts';

const ATTEMPTS = 5;
export const RETRY_STEP_MS = 1000;
const FINAL = [
  'SWM_NOT_FOUND',
  'SWM_UNAUTHENTICATED',
  'SWM_PERMISSION_DENIED',
  'SWM_INVALID_ARGUMENT',
  'SWM_RESOURCE_EXHAUSTED',
] as const;

/** Whether another attempt would fail as well. */
export function isFinal(error: unknown): boolean {
  return isSwarmError(error, ...FINAL) || isDiskFull(error);
}

/** Sends or fetches a blob again when that breaks off, and says so on its line. */
export async function withRetries<T>(
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
  init: { readonly digest: string; readonly line?: LayerProgress; readonly signal?: AbortSignal },
  transfer: () => Promise<T>,
): Promise<T> {
  const { digest, line, signal } = init;
  const delayMs = (attempt: number) => attempt * RETRY_STEP_MS;
  const isRetryable = (error: unknown) => !isFinal(error) && !signal?.aborted;
  const onRetry = (err: unknown, attempt: number) => {
    logger.info({ err, digest, delay: delayMs(attempt) }, 'blob transfer was interrupted');
    line?.status(`Retrying in ${delayMs(attempt) / 1000} seconds`);
  };
  return retry(clock, { delayMs, attempts: ATTEMPTS, isRetryable, onRetry, signal }, transfer);
}
