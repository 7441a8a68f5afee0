import { type Route, TLS_MODES } from '../../../common/edge/routes/route.ts';
import { PROTOCOLS, type RouteTarget } from '../../../common/edge/routes/target.ts';
import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import { isPort } from '../../../common/net/port.ts';
import type { HostRoute } from '../../../proto/gen/swarm/routes.ts';
import { parseRange } from './syntax.ts';
import { targetsOf } from './targets.ts';

// Admission has checked all of this. It is checked again because HAProxy refuses a whole
// configuration for one bad value.

export function isHost(host: string): boolean {
  return host.length <= ROUTE_LIMITS.host.max && /^(\*\.)?[a-z0-9_-]+(\.[a-z0-9_-]+)*$/.test(host);
}

function isPath(path: string): boolean {
  if (path.length > ROUTE_LIMITS.path.max || /%(00|2F|3B|5C)|\/(\.|%2E){1,2}(\/|$)/.test(path))
    return false;
  return path === '/' || /^(\/([\w.~@:+=!$&'()*-]|%[0-9A-F]{2})+)+$/.test(path);
}

function isUpTo(value: number, max: number): boolean {
  return Number.isInteger(value) && value >= 0 && value <= max;
}

export function isId(id: string): boolean {
  return /^\w[\w.-]{0,63}$/.test(id);
}

/** The name of the service's policy that cannot be rendered. */
export function invalidPolicy(source: HostRoute): string | undefined {
  const { canaryHeader = '', split, isSampled, holdsRequests, serviceId } = source;
  if (!/^[\w-]{0,256}$/.test(canaryHeader)) return 'canary';
  if (split && !(isId(split.canaryId) && isUpTo(split.share, 100))) return 'canary';
  const isValid = ({ protocol, strippedPrefix }: RouteTarget) =>
    PROTOCOLS.some((known) => known === protocol) && isPath(strippedPrefix || '/');
  if (!targetsOf(source).every(isValid)) return 'protocol';
  return (isSampled || holdsRequests) && !isId(serviceId) ? 'autoscale' : undefined;
}

/** The key of the first invalid option of a route of `host`. */
export function invalidOption(route: Route, host: string): string | undefined {
  const { timeout, body, cookie, ranges, hsts } = ROUTE_LIMITS;
  const validity = {
    host: route.host === host && isHost(host),
    path: isPath(route.path),
    port: route.redirect !== '' || isPort(route.port),
    tls: TLS_MODES.some((mode) => mode === route.tls),
    redirect: route.redirect === '' || (isHost(route.redirect) && !route.redirect.startsWith('*')),
    timeout: isUpTo(route.timeoutMs, timeout.max * 1000),
    'idle-timeout': isUpTo(route.idleTimeoutMs, timeout.max * 1000),
    'max-body': isUpTo(route.maxBodyBytes, body.max),
    sticky: route.stickyCookie.length <= cookie.max && /^[\w.-]*$/.test(route.stickyCookie),
    allow: route.allow.length <= ranges.max && route.allow.every(parseRange),
    hsts: isUpTo(route.hstsSeconds, hsts.max),
  };
  return Object.entries(validity).find(([, isValid]) => !isValid)?.[0];
}
