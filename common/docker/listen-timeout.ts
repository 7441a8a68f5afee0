import { abbreviate } from '../abbreviate.ts';
import { invalid } from '../errors.ts';
import { FINDING_LIMITS } from '../limits/findings.ts';
import { parseDurationNs } from './duration.ts';

/** A service label: how long a new task may take to listen where its predecessor did. 0 is no wait. */
export const LISTEN_TIMEOUT_LABEL = 'swarm.update.listen-timeout';

export const LISTEN_TIMEOUT_MAX_MS: number = FINDING_LIMITS.listenTimeout.max * 1_000;
const VALUE_SHOWN = 40;

/** Milliseconds; undefined for a label that is absent or invalid. */
export function parseListenTimeout(value: string | undefined): number | undefined {
  const ns = value === '0' ? 0 : parseDurationNs(value ?? '');
  return ns !== undefined && ns <= LISTEN_TIMEOUT_MAX_MS * 1e6 ? Math.ceil(ns / 1e6) : undefined;
}

export function checkListenTimeout(value: string | undefined): void {
  if (value === undefined || parseListenTimeout(value) !== undefined) return;
  const label = `${LISTEN_TIMEOUT_LABEL}=${JSON.stringify(abbreviate(value, VALUE_SHOWN))}`;
  throw invalid(
    `invalid label ${label}: expected a duration such as 90s or 5m, at most ${LISTEN_TIMEOUT_MAX_MS / 3_600_000}h, or 0 for no wait`,
  );
}
