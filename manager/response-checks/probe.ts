// One request to a route's path on one task, as a client's would arrive through the proxy.

import { ROUTE_LIMITS } from '../../common/limits/routes.ts';
import { GRPC_SERVER_ERRORS } from '../../common/routes/grpc-status.ts';
import { matchesPath, type Route } from '../../common/routes/route.ts';

export interface ProbeRequest {
  readonly address: string;
  readonly port: number;
  readonly h2c: boolean;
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

/** A task, and the route as its version has it. */
export interface Target {
  readonly address: string;
  readonly port: number;
  readonly route: Route;
  readonly isSecure: boolean;
}

export const GRADES = { fine: 0, missing: 1, broken: 2 } as const;

export interface Answer {
  readonly grade: (typeof GRADES)[keyof typeof GRADES];
  /** Follows "got". */
  readonly text: string;
  /** A server that is still starting may answer so. */
  readonly isUnavailable?: boolean;
}

export type Ask = (target: Target) => Promise<Answer | 'unreachable' | 'refused'>;

const REDIRECTS = [301, 302, 303, 307, 308];
/** An application that refuses a client has decided to. */
const REFUSALS = [401, 402, 403, 407, 429];

/** Follows the redirects that stay within the route, with their cookies. */
export async function probe(
  send: (request: ProbeRequest) => ReturnType<SendProbe>,
  target: Target,
): ReturnType<Ask> {
  const { route, isSecure } = target;
  let url = new URL(
    `${isSecure ? 'https' : 'http'}://${route.host.replace('*', 'www')}${route.path}`,
  );
  const cookies = new Map<string, string>();
  for (let hops = 0; hops <= ROUTE_LIMITS.probeRedirects.max; hops++) {
    const response = await send(requestOf(target, url, [...cookies.values()]));
    if (response === 'unreachable' || response === 'refused') return response;
    if (typeof response === 'string') return failureAnswer(response, route);
    const next = nextUrl(response, url, route);
    if (!next) return answerOf(response);
    for (const [pair = ''] of response.cookies?.map((cookie) => cookie.split(';')) ?? [])
      cookies.set(pair.split('=')[0] ?? '', pair);
    url = next;
  }
  return { grade: GRADES.broken, text: 'an endless redirect' };
}

function requestOf(
  { address, port, route, isSecure }: Target,
  url: URL,
  cookies: string[],
): ProbeRequest {
  const strips = route.stripPrefix && route.path !== '/';
  const path = strips ? url.pathname.slice(route.path.length) || '/' : url.pathname;
  const headers = {
    host: url.hostname,
    accept: '*/*',
    'user-agent': 'swarm-update-check',
    'x-forwarded-for': '127.0.0.1',
    'x-real-ip': '127.0.0.1',
    'x-forwarded-host': url.hostname,
    'x-forwarded-proto': isSecure ? 'https' : 'http',
    'x-forwarded-port': isSecure ? '443' : '80',
    ...(strips && { 'x-forwarded-prefix': route.path }),
    ...(cookies.length > 0 && { cookie: cookies.join('; ') }),
  };
  return { address, port, h2c: route.h2c, path: path + url.search, headers };
}

/** The proxy itself would redirect from HTTP to HTTPS, but serves no HTTPS for a route without TLS. */
function nextUrl({ status, location }: ProbeResponse, url: URL, route: Route): URL | undefined {
  if (!REDIRECTS.includes(status) || !location || !URL.canParse(location, url.href))
    return undefined;
  const next = new URL(location, url);
  const isServed = next.protocol === 'http:' || next.protocol === url.protocol;
  if (!isServed || next.hostname !== url.hostname || !matchesPath(route.path, next.pathname))
    return undefined;
  next.protocol = url.protocol;
  return next;
}

function failureAnswer(failure: 'invalid' | 'timeout', { h2c }: Route): Answer {
  return failure === 'invalid'
    ? { grade: GRADES.broken, text: `no ${h2c ? 'HTTP/2' : 'HTTP/1.1'} response` }
    : {
        grade: GRADES.broken,
        text: `no response in ${ROUTE_LIMITS.probeTimeout.max}s`,
        isUnavailable: true,
      };
}

function answerOf({ status, grpcStatus = 0 }: ProbeResponse): Answer {
  const text = String(status);
  if (status >= 500)
    return { grade: GRADES.broken, text, isUnavailable: status >= 502 && status <= 504 };
  if (status === 200 && GRPC_SERVER_ERRORS.includes(grpcStatus))
    return { grade: GRADES.broken, text: `gRPC status ${grpcStatus}` };
  return { grade: status < 400 || REFUSALS.includes(status) ? GRADES.fine : GRADES.missing, text };
}
