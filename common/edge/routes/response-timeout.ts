import type { TimeoutLabel } from '../../formats/timeout-label.ts';
import { ROUTE_LIMITS } from '../../limits/routes.ts';

/** A service label: how long a new task's responses may be worse than its predecessor's. 0 is no check. */
export const RESPONSE_TIMEOUT_LABEL = 'swarm.update.response-timeout';

export const RESPONSE_TIMEOUT: TimeoutLabel = {
  key: RESPONSE_TIMEOUT_LABEL,
  maxMs: ROUTE_LIMITS.responseTimeout.max * 1_000,
};
