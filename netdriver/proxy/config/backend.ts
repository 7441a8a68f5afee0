import type { Route } from '../../../common/edge/routes/route.ts';
import type { RouteTarget } from '../../../common/edge/routes/target.ts';
import { earlierBackendsOf, hasFallback } from './companions.ts';
import { basicAuthRules } from './rules/basic-auth.ts';
import { disguisedErrorRules } from './rules/disguised-errors.ts';
import { pathsCookieRule } from './rules/earlier.ts';
import { fallbackRules, holdTimeoutRule } from './rules/fallback.ts';
import { prefixRules } from './rules/matching.ts';
import { maxBodyRules } from './rules/max-body.ts';
import { samplingRules } from './rules/sampling.ts';
import { cookieTagRule } from './rules/split.ts';
import { unansweredRules } from './rules/unanswered.ts';
import { literal, rangeAcl, respond, section, when, word } from './syntax.ts';
import { usesHttp2 } from './targets.ts';
import type { Backend, HaproxyVersion } from './types.ts';

/** Long, because it also bounds the pauses in a streamed response. */
const DEFAULT_TIMEOUT_MS = 3_600_000;
const DEFAULT_IDLE_TIMEOUT_MS = 24 * 3_600_000;

const IS_HTTPS = '{ var(txn.proto) -m str https }';

interface Identity extends Pick<Backend, 'name' | 'role' | 'source'> {
  /** The name of the route's own backend. */
  readonly routeKey: string;
  readonly target: RouteTarget;
}

export function timeoutOf(route: Route): number {
  return route.timeoutMs || DEFAULT_TIMEOUT_MS;
}

/** The configuration of a valid route. Its rules are in its backend, so they cost other routes nothing. */
export function backendSection(identity: Identity, route: Route, version: HaproxyVersion): string {
  const { name, source, target } = identity;
  return section(`backend ${name}`, [
    ...when(
      route.allow.length > 0,
      ...rangeAcl('allowed', 'var(txn.client)', route.allow),
      `${respond(403)} unless allowed`,
    ),
    ...httpsRules(route),
    ...(route.basicAuth ? basicAuthRules(source.htpasswd, route.host) : []),
    // HAProxy 3.2 warns of a tcp-response rule that follows an http-response rule.
    ...when(!route.redirect, ...unansweredRules(route)),
    ...prefixRules(route.path, target),
    ...(route.redirect ? redirectRules(route.redirect) : proxyRules(identity, route, version)),
  ]);
}

/** Its requests have passed the rules of `feeders`: a main backend, and any canary with the same path rules. */
export function fallbackSection(
  { name, routeKey, source }: Identity,
  route: Route,
  feeders: readonly string[],
): string {
  return section(`backend ${name}`, [
    ...timeoutRules(route),
    ...fallbackRules(feeders, source),
    ...when(route.stickyCookie, ...stickyRules(routeKey, route, false)),
  ]);
}

function redirect(origin: string): string {
  return `http-request redirect code 308 location ${origin}%[pathq]`;
}

function httpsRules(route: Route): string[] {
  // A redirect route goes straight to its target, unless one of its other rules must run first.
  const isDirect = route.redirect && !route.stripPrefix && !route.basicAuth && !route.hstsSeconds;
  const host = isDirect ? literal(route.redirect) : '%[var(txn.host)]';
  return [
    ...when(
      route.tls !== 'off',
      `${redirect(`https://${host}%[var(req.https_port)]`)} unless ${IS_HTTPS}`,
    ),
    ...when(
      route.hstsSeconds,
      `http-after-response set-header strict-transport-security max-age=${route.hstsSeconds} if ${IS_HTTPS}`,
    ),
  ];
}

function redirectRules(host: string): string[] {
  const origin = `%[var(txn.proto)]://${literal(host)}`;
  return [
    `${redirect(`${origin}:%[var(req.port)]`)} if { var(req.port) -m len gt 0 }`,
    redirect(origin),
  ];
}

function timeoutRules(route: Route): string[] {
  const idleTimeoutMs = route.idleTimeoutMs || DEFAULT_IDLE_TIMEOUT_MS;
  return [
    `timeout server ${timeoutOf(route)}`,
    `timeout tunnel ${idleTimeoutMs}`,
    `http-request set-timeout server ${idleTimeoutMs} if { req.hdr(accept) -m beg text/event-stream }`,
  ];
}

function proxyRules(
  { name, routeKey, role, source, target }: Identity,
  route: Route,
  version: HaproxyVersion,
): string[] {
  const longestMs = Math.max(timeoutOf(route), route.idleTimeoutMs || DEFAULT_IDLE_TIMEOUT_MS);
  return [
    ...timeoutRules(route),
    ...when(source.holdsRequests && role === 'main', holdTimeoutRule(name, longestMs)),
    // On a shared HTTP/2 connection, a client that stops reading would block the others.
    ...when(usesHttp2(source), 'http-reuse safe'),
    ...maxBodyRules(route.maxBodyBytes, version),
    ...when(route.stickyCookie, ...stickyRules(routeKey, route, hasFallback(source))),
    ...when(
      route.stickyCookie && earlierBackendsOf(routeKey, source).length > 0,
      pathsCookieRule(route, target),
    ),
    // The fallback frontend goes by this variable.
    ...when(role === 'main' && name !== routeKey, `http-request set-var(txn.backend) str(${name})`),
    ...when(route.stickyCookie && role === 'canary', cookieTagRule(route.stickyCookie)),
    ...disguisedErrorRules(usesHttp2(source)),
    ...(source.isSampled ? samplingRules(source) : []),
  ];
}

/** A dynamic cookie is a hash of the key and the task's address, so all nodes agree on it. */
function stickyRules(
  name: string,
  { stickyCookie, path, tls }: Route,
  mayFallBack: boolean,
): string[] {
  const attributes = [
    // The fallback backend has set the cookie already.
    ...when(mayFallBack, 'preserve'),
    'httponly',
    ...when(tls !== 'off', 'secure'),
    'attr SameSite=Lax',
    ...when(path !== '/', `attr Path=${word(path)}`),
  ];
  return [
    `cookie ${word(stickyCookie)} insert indirect nocache dynamic ${attributes.join(' ')}`,
    `dynamic-cookie-key ${name}`,
  ];
}
