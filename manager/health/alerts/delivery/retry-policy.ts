import type { BackoffPolicy } from '../../../../common/async/backoff.ts';
import { ALERT_LIMITS } from '../../../../common/limits/alerts.ts';
import type { Delivery } from './deliver.ts';

export type BatchOutcome = 'delivered' | 'retry' | 'split' | 'drop';

export const DELIVERY_BACKOFF: BackoffPolicy = {
  initialMs: 1_000,
  maxMs: ALERT_LIMITS.backoff.max * 1_000,
};

/** The size or one alert may be the cause, so a part of the batch may be accepted. */
const CONTENT_REJECTED = [400, 413, 422];
const TRANSIENT = [408, 425, 429];

/** What happens to a batch of `size` transitions. `failures` includes this attempt. */
export function outcomeOf(
  { status = 0, error }: Delivery,
  size: number,
  failures: number,
): BatchOutcome {
  if (!error) return 'delivered';
  if (status < 400 || status >= 500 || TRANSIENT.includes(status)) return 'retry';
  if (CONTENT_REJECTED.includes(status)) return size > 1 ? 'split' : 'drop';
  // A reverse proxy answers 404 while its backend restarts.
  return failures < ALERT_LIMITS.rejections.max ? 'retry' : 'drop';
}
