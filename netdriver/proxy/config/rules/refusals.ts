import type { RefusalReason } from '../../../../common/api/routes.ts';
import { FALLBACK_SERVER } from '../companions.ts';

// The reason of a refusal follows from the log line, so that no rule has to record it.

/** HAProxy's name for the server of a request that reached none, or a Lua service. */
const OWN_SERVER = /^</;

const BY_STATUS: Readonly<Record<number, RefusalReason>> = {
  401: 'basic-auth',
  403: 'allow',
  404: 'no-route',
  408: 'request-timeout',
  411: 'max-body',
  413: 'max-body',
  414: 'url-too-long',
  429: 'too-many-logins',
  431: 'headers-too-large',
  503: 'unavailable',
};

interface Answered {
  readonly status: number;
  readonly server: string;
  /** HAProxy's termination state: its first letter is `P` if the proxy aborted the request. */
  readonly termination: string;
  readonly path: string;
}

/** For a request that HAProxy has parsed. Undefined unless the proxy refused it. */
export function refusalOf({
  status,
  server,
  termination,
  path,
}: Answered): RefusalReason | undefined {
  if (termination.startsWith('C')) return undefined;
  if (status === 400 && termination.startsWith('P')) return 'malformed';
  if (status === 400 && OWN_SERVER.test(server))
    return path.startsWith('/') ? 'ambiguous-path' : 'malformed';
  const isOwn =
    OWN_SERVER.test(server) ||
    termination.startsWith('P') ||
    (status === 408 && termination.startsWith('c')) ||
    (status === 503 && (server === FALLBACK_SERVER || termination.endsWith('C')));
  return isOwn ? BY_STATUS[status] : undefined;
}

/** For a connection or request that ended before any rule ran. Undefined if the client gave up. */
export function earlyRefusalOf(
  status: number,
  termination: string,
  connectionError: string,
): RefusalReason | undefined {
  if (connectionError.includes('PROXY')) return 'proxy-protocol';
  if (connectionError.includes('handshake')) return 'tls-handshake';
  if (termination.startsWith('C')) return undefined;
  // Before 3.1, and over HTTP/2, HAProxy does not tell the two apart.
  return BY_STATUS[status] ?? 'malformed-or-too-large';
}
