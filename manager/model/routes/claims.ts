import { ROUTE_LIFETIMES_FEATURE_LEVEL, routeName } from '../../../common/edge/routes/route.ts';
import type { RouteClaim, Service } from '../../../proto/gen/swarm/objects.ts';
import type { ReadTx } from '../../store/types.ts';
import { supportsLevel } from '../nodes/cluster-level.ts';
import { owningStack } from '../owners.ts';
import { absorbedRoutes } from './absorbed.ts';
import { claimOf, claimsOfHost, routesOf } from './hosts.ts';
import { formerDestination } from './redirects.ts';
import { keptTargetsOf } from './task-targets.ts';

/** For every write of a service's spec, while `tx` still has the old one. */
export function withRouteClaims(tx: ReadTx, service: Service, now: Date | undefined): Service {
  if (!service.spec?.routing)
    return service.routeClaims ? { ...service, routeClaims: undefined } : service;
  const keptTargets = keptTargetsOf(tx, service);
  const stack = owningStack('service', service);
  const claims = routesOf(service.spec).map((route): RouteClaim => {
    const name = routeName(route);
    const holders = claimsOfHost(tx, route.host).filter((one) => one.route.path === route.path);
    const old = holders.find((one) => one.service.id === service.id);
    if (old) {
      const wanted = formerDestination(old, route);
      const former =
        wanted && supportsLevel(tx, ROUTE_LIFETIMES_FEATURE_LEVEL) ? wanted : undefined;
      return { ...claimOf(old), route: name, ...keptTargets(route), former };
    }
    const peer = holders.find((one) => owningStack('service', one.service) === stack);
    const rank = Math.max(0, ...holders.map((one) => claimOf(one).rank + 1));
    return { route: name, rank, since: peer ? claimOf(peer).since : now, ...keptTargets(route) };
  });
  const routes = absorbedRoutes(tx, service);
  const isStored = routes.length > 0 && supportsLevel(tx, ROUTE_LIFETIMES_FEATURE_LEVEL);
  return { ...service, routeClaims: { claims, ...(isStored && { absorbed: { routes } }) } };
}
