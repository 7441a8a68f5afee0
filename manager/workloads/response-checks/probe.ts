// One request to a route's path on one task, as a client's would arrive through the proxy.

import { GRPC_SERVER_ERRORS } from '../../../common/edge/routes/grpc-status.ts';
import { matchesPath, type Route, routeName } from '../../../common/edge/routes/route.ts';
import { protocolName, type RouteTarget } from '../../../common/edge/routes/target.ts';
import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';

export interface ProbeRequest {
  readonly address: string;
  readonly port: number;
  readonly protocol: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
}

export interface ProbeResponse {
  readonly status: number;
  readonly location?: string | undefined;
  /** The values of `Set-Cookie`. */
  readonly cookies?: readonly string[] | undefined;
  readonly grpcStatus?: number | undefined;
}

/** `unreachable` and `refused` are without a connection; `invalid` is not the protocol, or a close. */
export type ProbeFailure = 'unreachable' | 'refused' | 'invalid' | 'timeout';

/** Rejects only when `signal` aborts. */
export type SendProbe = (
  request: ProbeRequest,
  signal: AbortSignal,
) => Promise<ProbeResponse | ProbeFailure>;

/** A task, and how its version gets the requests of a route. */
export interface Subject {
  readonly address: string;
  readonly port: number;
  readonly route: Route;
  readonly target: RouteTarget;
  readonly isSecure: boolean;
  /** A refused connection counts although no answer of the old version is known. */
  readonly mustListen?: boolean;
}

export const GRADES = { fine: 0, missing: 1, broken: 2 } as const;

export interface Answer {
  readonly grade: number;
  /** Follows "got". */
  readonly text: string;
  /** Which time limit applies; by default that for a wrong answer. */
  readonly limit?: 'closed' | 'starting';
}

export type Ask = (subject: Subject) => Promise<Answer | 'unreachable'>;

const REDIRECTS = [301, 302, 303, 307, 308];
/** An application that refuses a client has decided to. */
const REFUSALS = [401, 402, 403, 407, 429];

/** Higher is worse. A denial is the worst of the fine answers, and 400 is worse than a missing page. */
export function rankOf({ grade, text }: Answer): number {
  return grade + (['400', '401', '403'].includes(text) ? 0.5 : 0);
}

/** What the probe requests, for messages and as the key of stored answers. */
export function probeName(route: Route): string {
  return route.checkPath ? route.host + route.checkPath : routeName(route);
}

/** Follows the redirects that stay within the route, with their cookies. */
export async function probe(
  send: (request: ProbeRequest) => ReturnType<SendProbe>,
  subject: Subject,
): ReturnType<Ask> {
  const { route, target, isSecure } = subject;
  let url = new URL(
    `${isSecure ? 'https' : 'http'}://${route.host.replace('*', 'www')}${route.checkPath ?? route.path}`,
  );
  const cookies = new Map<string, string>();
  for (let hops = 0; hops <= ROUTE_LIMITS.probeRedirects.max; hops++) {
    const response = await send(requestOf(subject, url, [...cookies.values()]));
    if (response === 'unreachable') return response;
    if (typeof response === 'string') return failureAnswer(response, target);
    const next = nextUrl(response, url, subject);
    if (!next) return answerOf(response);
    for (const [pair = ''] of response.cookies?.map((cookie) => cookie.split(';')) ?? [])
      cookies.set(pair.split('=')[0] ?? '', pair);
    url = next;
  }
  return { grade: GRADES.broken, text: 'an endless redirect' };
}

function requestOf({ address, port, target }: Subject, url: URL, cookies: string[]): ProbeRequest {
  const { strippedPrefix, protocol } = target;
  const isSecure = url.protocol === 'https:';
  const path = url.pathname.slice(strippedPrefix.length) || '/';
  const headers = {
    host: url.hostname,
    accept: '*/*',
    'user-agent': 'swarm-update-check',
    'x-forwarded-for': '127.0.0.1',
    'x-real-ip': '127.0.0.1',
    'x-forwarded-host': url.hostname,
    'x-forwarded-proto': isSecure ? 'https' : 'http',
    'x-forwarded-port': isSecure ? '443' : '80',
    ...(strippedPrefix && { 'x-forwarded-prefix': strippedPrefix }),
    ...(cookies.length > 0 && { cookie: cookies.join('; ') }),
  };
  return { address, port, protocol, path: path + url.search, headers };
}

/** The proxy itself would redirect from HTTP to HTTPS. Without TLS, one in front of it may serve that. */
function nextUrl(
  { status, location }: ProbeResponse,
  url: URL,
  { route, target }: Subject,
): URL | undefined {
  if (!REDIRECTS.includes(status) || !location || !URL.canParse(location, url.href))
    return undefined;
  const next = new URL(location, url);
  const { rewritesRedirects, strippedPrefix } = target;
  if (rewritesRedirects && location.startsWith('/') && !matchesPath(strippedPrefix, next.pathname))
    next.pathname = strippedPrefix + next.pathname;
  const isServed =
    next.protocol === 'http:' ||
    next.protocol === url.protocol ||
    next.origin === `https://${url.hostname}`;
  if (!isServed || next.hostname !== url.hostname || !matchesPath(route.path, next.pathname))
    return undefined;
  if (next.protocol === 'http:') next.protocol = url.protocol;
  return next;
}

function failureAnswer(failure: ProbeFailure, { port, protocol }: RouteTarget): Answer {
  const grade = GRADES.broken;
  if (failure === 'refused')
    return { grade, text: `no connection on port ${port}`, limit: 'closed' };
  if (failure === 'invalid') return { grade, text: `no ${protocolName(protocol)} response` };
  return { grade, text: `no response in ${ROUTE_LIMITS.probeTimeout.max}s`, limit: 'starting' };
}

function answerOf({ status, grpcStatus = 0 }: ProbeResponse): Answer {
  const text = String(status);
  if (status >= 502 && status <= 504) return { grade: GRADES.broken, text, limit: 'starting' };
  if (status >= 500) return { grade: GRADES.broken, text };
  if (status === 200 && GRPC_SERVER_ERRORS.includes(grpcStatus))
    return { grade: GRADES.broken, text: `gRPC status ${grpcStatus}` };
  return { grade: status < 400 || REFUSALS.includes(status) ? GRADES.fine : GRADES.missing, text };
}
