import { wildcardOf } from '../../../../common/edge/routes/route.ts';
import { longestMatch, targetOf } from '../../../../common/edge/routes/target.ts';
import type { HostRoute, KeyPair, VirtualHost } from '../../../../proto/gen/swarm/routes.ts';
import { absorbedRoutesOf } from '../../../model/routes/absorbed.ts';
import {
  hostSourceOf,
  isPlain,
  servedCertificate,
  withoutSecret,
} from '../../../model/routes/certificates/host-certificate.ts';
import { routesOfHost, type ServiceRoute } from '../../../model/routes/hosts.ts';
import { asServed } from '../../../model/routes/redirects.ts';
import { withVersions } from '../../../model/routes/task-targets.ts';
import type { ReadTx } from '../../../store/types.ts';
import { hostRouteOf } from './host-route.ts';

const PLAIN = { tls: 'off', hstsSeconds: 0, cert: undefined };

/** What entry nodes need to serve `host`; undefined if it has no route. */
export function virtualHostOf(tx: ReadTx, host: string): VirtualHost | undefined {
  const routes = routesOfHost(tx, host);
  if (routes.length === 0) return undefined;
  const { mode } = hostSourceOf(tx, host, routes);
  return {
    host,
    certificate:
      servedCertificate(tx, host, routes)?.pair ??
      (mode === 'internal' ? replacedPair(tx, host) : undefined),
    answersChallenges: mode === 'acme',
    routes: withAbsorbedRoutes(
      routes,
      routes.map(({ route, service }) => {
        const tls = isPlain(tx, route, routes) ? PLAIN : { tls: mode };
        return hostRouteOf(tx, { route: { ...asServed({ route, service }), ...tls }, service });
      }),
    ),
  };
}

/** Until a wildcard's certificate is issued, that of a host which it replaces keeps that host's clients served. */
function replacedPair(tx: ReadTx, wildcard: string): KeyPair | undefined {
  if (!wildcard.startsWith('*')) return undefined;
  const replaced = [...tx.all('certificate')]
    .filter(({ id }) => wildcardOf(id) === wildcard && routesOfHost(tx, id).length === 0)
    .sort(
      (a, b) =>
        (b.unusedSince?.getTime() ?? Number.MAX_SAFE_INTEGER) -
        (a.unusedSince?.getTime() ?? Number.MAX_SAFE_INTEGER),
    );
  return replaced[0] && withoutSecret(replaced[0]).issued?.pair;
}

/**
 * Adds an entry for each absorbed path while its old tasks run. It has the rules of the route that
 * absorbed it. `entries` are those of `routes`, in the same order.
 */
function withAbsorbedRoutes(
  routes: readonly ServiceRoute[],
  entries: readonly HostRoute[],
): HostRoute[] {
  const added = routes.flatMap((served, index) => {
    const { route, versions } = entries[index] ?? {};
    // A longer path could not strip the same prefix.
    if (!route || !versions || targetOf(route).strippedPrefix) return [];
    const live = [...versions.current, ...versions.earlier.flatMap((one) => one.specVersions)];
    return absorbedRoutesOf(served.service).flatMap(({ host, path, targets }) => {
      const own = withVersions(targets, (version) => live.includes(version));
      if (host !== route.host || path === route.path || own.length === 0) return [];
      if (longestMatch(routes, path) !== served) return [];
      const isOther = (version: number) => !own.some((one) => one.specVersions.includes(version));
      const earlier = [...own, ...withVersions(versions.earlier, isOther)];
      return {
        ...(entries[index] as HostRoute),
        route: { ...route, path, stripPrefix: false },
        versions: { ...versions, current: versions.current.filter(isOther), earlier },
      };
    });
  });
  const pathOf = ({ route }: HostRoute) => route?.path ?? '';
  return [...entries, ...added].sort((a, b) => (pathOf(a) < pathOf(b) ? -1 : 1));
}
