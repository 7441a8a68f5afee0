import type { Route } from '../../../common/routes/route.ts';
import { basicAuthRules } from './basic-auth.ts';
import { prefixRules } from './matching.ts';
import { maxBodyRules } from './max-body.ts';
import { literal, rangeAcl, respond, section, when, word } from './syntax.ts';
import type { HaproxyVersion } from './types.ts';
import { unansweredRules } from './unanswered.ts';

/** Long, because it also bounds the pauses in a streamed response. */
const DEFAULT_TIMEOUT_MS = 3_600_000;
const DEFAULT_IDLE_TIMEOUT_MS = 24 * 3_600_000;

const IS_HTTPS = '{ var(txn.proto) -m str https }';

export function timeoutOf(route: Route): number {
  return route.timeoutMs || DEFAULT_TIMEOUT_MS;
}

/** The configuration of a valid route. Its rules are in its backend, so they cost other routes nothing. */
export function backendSection(
  name: string,
  route: Route,
  htpasswd: string,
  version: HaproxyVersion,
): string {
  return section(`backend ${name}`, [
    ...when(
      route.allow.length > 0,
      ...rangeAcl('allowed', 'var(txn.client)', route.allow),
      `${respond(403)} unless allowed`,
    ),
    ...httpsRules(route),
    ...(route.basicAuth ? basicAuthRules(htpasswd, route.host) : []),
    ...prefixRules(route),
    ...(route.redirect ? redirectRules(route.redirect) : proxyRules(name, route, version)),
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

function proxyRules(name: string, route: Route, version: HaproxyVersion): string[] {
  const idleTimeoutMs = route.idleTimeoutMs || DEFAULT_IDLE_TIMEOUT_MS;
  return [
    `timeout server ${timeoutOf(route)}`,
    `timeout tunnel ${idleTimeoutMs}`,
    `http-request set-timeout server ${idleTimeoutMs} if { req.hdr(accept) -m beg text/event-stream }`,
    ...unansweredRules(route),
    // On a shared HTTP/2 connection, a client that stops reading would block the others.
    ...when(route.h2c, 'http-reuse safe'),
    ...maxBodyRules(route.maxBodyBytes, version),
    ...when(route.stickyCookie, ...stickyRules(name, route)),
  ];
}

/** A dynamic cookie is a hash of the key and the task's address, so all nodes agree on it. */
function stickyRules(name: string, { stickyCookie, path, tls }: Route): string[] {
  const attributes = [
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
