import type { AccessLogEntry } from '../types.ts';
import { parseServerName } from './servers.ts';

/** The client's text is in hexadecimal, and truncated so that a line fits HAProxy's 1,024 bytes. */
export const LOG_FORMAT =
  'access %Ts%ms %b %s %ST %B %Ta %[var(txn.client)] %[var(txn.request),bytes(0,380),hex]';

/** Saves the request before any rule rewrites it. */
export const LOG_RULE = `http-request set-var(txn.request) 'method,concat(" ",txn.host),concat(" ",txn.path)'`;

const LINE = /(?:^|[ >])access (\d{1,15}) (\S+) (\S+) (-?\d+) (\d+) (-?\d+) (\S+) ([0-9A-F]+)\s*$/;

/** Undefined for HAProxy's other messages, and for connections without a valid request. */
export function parseAccessLog(
  line: string,
  routeOf: (backendName: string) => string | undefined,
): AccessLogEntry | undefined {
  const match = LINE.exec(line);
  if (!match) return undefined;
  const [, time, backend = '', server = '', status, bytes, duration, client = '', request = ''] =
    match;
  const [method = '', host = '', path = ''] = Buffer.from(request, 'hex').toString().split(' ');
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
  };
}
