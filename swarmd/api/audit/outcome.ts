import type { AuditEvent } from '../../../common/api/access/audit.ts';
import { httpErrorOf } from '../http/errors.ts';

/** How a request ended. */
export interface Ending {
  /** Undefined if the handler has not responded. */
  readonly status?: number | undefined;
  /** The JSON body, or the last line of a stream. */
  readonly body: Readonly<Record<string, unknown>>;
  /** The side that closed the connection before the response was complete. */
  readonly closedBy?: 'client' | 'daemon' | undefined;
  /** The status is known, but the body was cut off. */
  readonly isCutOff?: boolean;
}

/** The leader may have committed the request. */
const INCONCLUSIVE = ['SWM_LEADER_LOST', 'SWM_TIMEOUT'];

export function outcomeOf(ending: Ending): Pick<AuditEvent, 'Outcome' | 'Error'> {
  const { body, closedBy, isCutOff, status } = ending;
  if (status === undefined) return { Outcome: 'unknown' };
  if (status < 400 && body.errorDetail === undefined) {
    if (!isCutOff) return { Outcome: 'ok' };
    return { Outcome: closedBy === 'daemon' ? 'failed' : 'unknown' };
  }
  const { code } = httpErrorOf({ statusCode: status, code: body.code });
  if (status === 401 || status === 403) return { Outcome: 'refused', Error: code };
  // A disconnect aborts a proxied request, which its node may still complete.
  if (status >= 500 && closedBy === 'client') return { Outcome: 'unknown' };
  return { Outcome: INCONCLUSIVE.includes(code) ? 'unknown' : 'failed', Error: code };
}
