import { headerBytesOf } from '../../../../common/edge/routes/entry-settings.ts';
import { ROUTE_LIMITS } from '../../../../common/limits/routes.ts';
import type { EntryListeners } from '../../../../proto/gen/swarm/routes.ts';
import { respond } from '../syntax.ts';

/**
 * HAProxy's parser refuses a request that exceeds its buffer, and reveals neither host nor cause.
 * Cookies grow gradually, so this margin lets a rule refuse most such requests instead.
 */
const MARGIN_BYTES = 16 * 1024;

export function headerSizeGlobals({ maxHeaderBytes }: EntryListeners): string[] {
  return [
    `tune.bufsize ${headerBytesOf(maxHeaderBytes) + MARGIN_BYTES}`,
    `tune.http.maxhdr ${ROUTE_LIMITS.headers.max}`,
  ];
}

/** Frontend rules that precede any that adds a header. */
export const MEASURING_RULES = [
  'http-request set-var(req.url_size) url,length',
  'http-request set-var(req.size) req.hdrs,length,add(req.url_size)',
];

export function headerSizeRules({ maxHeaderBytes }: EntryListeners): string[] {
  const exceeds = (size: string) => `{ var(${size}) -m int gt ${headerBytesOf(maxHeaderBytes)} }`;
  return [
    `${respond(414)} if ${exceeds('req.url_size')}`,
    `${respond(431)} if ${exceeds('req.size')}`,
  ];
}
