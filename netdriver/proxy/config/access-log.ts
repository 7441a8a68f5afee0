import { GRPC_UNIMPLEMENTED } from '../../../common/edge/routes/grpc-status.ts';
import type { AccessLogEntry } from '../types.ts';
import { SELF_REDIRECT } from './rules/disguised-errors.ts';
import { earlyRefusalOf, refusalOf } from './rules/refusals.ts';
import { parseServerName } from './servers.ts';
import type { HaproxyVersion } from './types.ts';
import { isHost } from './validate.ts';
import { supports } from './version.ts';

/** The client's text is in hexadecimal, and truncated so that a line fits HAProxy's 1,024 bytes. */
const LOG_FORMAT =
  'access %Ts%ms %b %s %ST %B %Ta %[var(txn.client)] %[var(txn.request),bytes(0,380),hex] %ts %[var(txn.error)] %[var(txn.grpc)]';

/** A request that HAProxy cannot parse has no variables, so its line adds what the connection tells. */
const EARLY_FORMAT = `${LOG_FORMAT} %ci %[ssl_fc_sni,bytes(0,253),hex]`;

export function logFormats(version: HaproxyVersion): string[] {
  if (!supports(version, 'errorLogFormat')) return [`log-format '${EARLY_FORMAT}'`];
  return [`log-format '${LOG_FORMAT}'`, `error-log-format '${EARLY_FORMAT} %[fc_err_str]'`];
}

/** Saves the request before any rule rewrites it. */
export const LOG_RULE = `http-request set-var(txn.request) 'method,concat(" ",txn.host),concat(" ",txn.path)'`;

/** Workers that a release before 0.4.0 started omit the last three fields. */
const LINE =
  /(?:^|[ >])access (\d{1,15}) (\S+) (\S+) (-?\d+) (\d+) (-?\d+) (\S+) ([0-9A-F]+)(?: (\S+) (\S+) (\S+)(?: \S+ \S+)?)?\s*$/;
const EARLY_LINE =
  /(?:^|[ >])access (\d{1,15}) \S+ \S+ (-?\d+) (\d+) (-?\d+) - - (\S+) - - (?:::ffff:)?(\S+) (\S+)(.*)/;

/** A client that gives up later than this, without a response, has met a task that hangs. */
const HANG_MS = 3_000;
export const NO_RESPONSE = 'no response';

/** What a client got. */
export interface Outcome {
  readonly backend: string;
  readonly server: string;
  readonly client: string;
  /** `METHOD HOST PATH`, in hexadecimal. */
  readonly request: string;
  /** `refused` is the client's fault, or a decision of the application. */
  readonly kind: 'served' | 'failed' | 'not-found' | 'bad-request' | 'refused';
  /** Follows "answered with". */
  readonly response: string;
}

export function parseOutcome(line: string): Outcome | undefined {
  const match = LINE.exec(line);
  if (!match) return undefined;
  const [, , backend = '', server = '', status = '', , duration, client = '', request = ''] = match;
  const [termination, error = '-', grpc] = [match[9], match[10], match[11]];
  let kind = kindOf(Number(status), Number(grpc));
  let response = status;
  if (error !== '-') {
    kind = 'failed';
    response = error === SELF_REDIRECT ? 'a redirect to itself' : `gRPC status ${error}`;
  } else if (termination === 'CH') {
    kind = Number(duration) >= HANG_MS ? 'failed' : 'refused';
    response = NO_RESPONSE;
  } else if (status === '400' && termination === '--') {
    // HAProxy also logs 400 for a request that it refused, or that the client aborted.
    kind = 'bad-request';
  }
  return { backend, server, client, request, kind, response };
}

function kindOf(status: number, grpcStatus: number): Outcome['kind'] {
  if (status >= 500) return 'failed';
  if (status === 404 || grpcStatus === GRPC_UNIMPLEMENTED) return 'not-found';
  return status >= 100 && status < 400 ? 'served' : 'refused';
}

/** Undefined for HAProxy's other messages, and for clients that left before their request was complete. */
export function parseAccessLog(
  line: string,
  routeOf: (backendName: string) => string | undefined,
): AccessLogEntry | undefined {
  const match = LINE.exec(line);
  if (!match) return parseEarlyRefusal(line);
  const [, time, backend = '', server = '', status, bytes, duration, client = '', request = ''] =
    match;
  const [method = '', host = '', path = ''] = Buffer.from(request, 'hex').toString().split(' ');
  const reason = refusalOf({ status: Number(status), server, termination: match[9] ?? '', path });
  return {
    Time: new Date(Number(time)).toISOString(),
    Route: routeOf(backend) ?? '',
    Client: client,
    Method: method,
    Host: host,
    Path: path,
    Status: Math.max(0, Number(status)),
    Bytes: Number(bytes),
    DurationMs: Math.max(0, Number(duration)),
    TaskID: parseServerName(server)?.taskId ?? '',
    ...(reason && { Reason: reason }),
  };
}

/** Its host is the server name of the TLS handshake. */
function parseEarlyRefusal(line: string): AccessLogEntry | undefined {
  const match = EARLY_LINE.exec(line);
  if (!match) return undefined;
  const [, time, status, bytes, duration, termination = '', client = '', sni = '', error = ''] =
    match;
  const reason = earlyRefusalOf(Number(status), termination, error);
  const host = Buffer.from(sni, 'hex').toString().toLowerCase().replace(/\.$/, '');
  return (
    reason && {
      Time: new Date(Number(time)).toISOString(),
      Route: '',
      Client: client,
      Method: '',
      Host: isHost(host) ? host : '',
      Path: '',
      Status: Math.max(0, Number(status)),
      Bytes: Number(bytes),
      DurationMs: Math.max(0, Number(duration)),
      TaskID: '',
      Reason: reason,
    }
  );
}
