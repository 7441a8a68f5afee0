import { checkTimeout, parseTimeout } from '../../formats/timeout-label.ts';
import { FINDING_LIMITS } from '../../limits/findings.ts';

/** A service label: how long a new task may take to listen where its predecessor did. 0 is no wait. */
export const LISTEN_TIMEOUT_LABEL = 'swarm.update.listen-timeout';

export const LISTEN_TIMEOUT_MAX_MS: number = FINDING_LIMITS.listenTimeout.max * 1_000;
const LABEL = { key: LISTEN_TIMEOUT_LABEL, maxMs: LISTEN_TIMEOUT_MAX_MS };

export function parseListenTimeout(value: string | undefined): number | undefined {
  return parseTimeout(LABEL, value);
}

export function checkListenTimeout(value: string | undefined): void {
  checkTimeout(LABEL, value);
}
