import { SwarmError } from '../../common/base/errors.ts';
import type { Limit } from '../../common/limits/limit.ts';

/** Throws SWM_RESOURCE_EXHAUSTED if `open` connections leave no capacity for another. */
export function checkConnections({ hint, max, subject }: Limit, open: number): void {
  if (open < max) return;
  throw new SwarmError('SWM_RESOURCE_EXHAUSTED', `there are already ${max} ${subject}`, { hint });
}
