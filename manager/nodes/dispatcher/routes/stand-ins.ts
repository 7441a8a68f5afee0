// Until a new route has a ready task, its requests go where they went before it existed.

import { commonRanges } from '../../../../common/edge/routes/ranges.ts';
import { type Route, wildcardOf } from '../../../../common/edge/routes/route.ts';
import { longestMatch } from '../../../../common/edge/routes/target.ts';
import type { HostRoute, VirtualHost } from '../../../../proto/gen/swarm/routes.ts';
import { establishedRoutes } from '../../../model/routes/handovers.ts';
import { claimOf, routesOfHost, type ServiceRoute } from '../../../model/routes/hosts.ts';
import type { ReadTx } from '../../../store/types.ts';
import { hostRouteOf } from './host-route.ts';

export function hasStandIns(tx: ReadTx, host: string): boolean {
  return routesOfHost(tx, host).some((one) => claimOf(one).hasStandIn);
}

export function withStandIns(tx: ReadTx, message: VirtualHost): VirtualHost {
  const { host } = message;
  const own = routesOfHost(tx, host);
  const established = establishedRoutes(tx, host);
  const inherited = establishedRoutes(tx, wildcardOf(host));
  const entries = new Map(message.routes.map((entry) => [entry.route?.path ?? '', entry]));
  const result = new Map(entries);
  const paths = [
    ...own.filter((one) => claimOf(one).hasStandIn),
    ...inherited.filter(({ route }) => !longestMatch(established, route.path)),
  ].map(({ route }) => route.path);
  for (const path of new Set(paths)) {
    const former = longestMatch(established, path) ?? longestMatch(inherited, path);
    const entry = entries.get(longestMatch(own, path)?.route.path ?? '');
    if (!former || (!entry && established.length > 0)) continue;
    const standIn = standInOf(tx, former, entry, { host, path, tls: tlsOf(entry, message) });
    if (standIn) result.set(path, standIn);
    // Without an entry of its own, the path matches that of the shorter prefix.
    else if (isOpen(entry) && result.has(former.route.path)) result.delete(path);
  }
  const routes = [...result].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, entry]) => entry);
  return { ...message, routes };
}

/** `former` at another address, for the clients that `entry` admits too. Undefined if no route can express that. */
function standInOf(
  tx: ReadTx,
  former: ServiceRoute,
  entry: HostRoute | undefined,
  address: Pick<Route, 'host' | 'path' | 'tls'>,
): HostRoute | undefined {
  const base = hostRouteOf(tx, former);
  const [old, wanted] = [former.route, entry?.route];
  if (address.path !== old.path && stripsPrefix(base)) return undefined;
  if (old.basicAuth && wanted?.basicAuth && base.htpasswd !== entry?.htpasswd) return undefined;
  const allow = commonRanges(old.allow, wanted?.allow ?? []);
  if (!allow) return undefined;
  const guard = wanted?.basicAuth ? entry : base;
  return {
    ...base,
    route: { ...old, ...address, allow, basicAuth: guard?.route?.basicAuth },
    htpasswd: guard?.htpasswd ?? '',
  };
}

function stripsPrefix({ route, versions }: HostRoute): boolean {
  return Boolean(
    route?.stripPrefix || versions?.earlier.some(({ target }) => target?.strippedPrefix),
  );
}

function isOpen(entry: HostRoute | undefined): boolean {
  return !entry?.route?.basicAuth && !entry?.route?.allow.length;
}

/** The certificate is the new host's, also for the wildcard's other paths. */
function tlsOf(entry: HostRoute | undefined, { routes }: VirtualHost): string {
  return (entry ?? routes.find(({ route }) => route?.tls !== 'off'))?.route?.tls ?? 'off';
}
