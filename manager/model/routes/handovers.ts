// Routes that another service serves until their own service is ready.

import { type Route, routeName, wildcardOf } from '../../../common/edge/routes/route.ts';
import { longestMatch } from '../../../common/edge/routes/target.ts';
import type { RouteClaim, Service } from '../../../proto/gen/swarm/objects.ts';
import type { TakenRoute } from '../../../proto/gen/swarm/routes.ts';
import type { ReadTx } from '../../store/types.ts';
import { isSleeping } from '../services/autoscale.ts';
import { servingOf } from '../serving.ts';
import { backendsOf } from './backends.ts';
import { claimOf, claimsOfHost, routesOf, routesOfHost, type ServiceRoute } from './hosts.ts';

export function claimsOf(service: Service | undefined): readonly RouteClaim[] {
  return service?.routeClaims?.claims ?? [];
}

export function isWaiting({ isTaking, hasStandIn, former }: RouteClaim): boolean {
  return Boolean(isTaking || hasStandIn || former);
}

/** Every service's claim of one route, the serving one first. */
export function claimsOfRoute(tx: ReadTx, { host, path }: Route): ServiceRoute[] {
  return claimsOfHost(tx, host)
    .filter(({ route }) => route.path === path)
    .sort((a, b) => claimOf(a).rank - claimOf(b).rank);
}

/** The claims of one host that remain once its handovers have ended. */
export function afterHandovers(claims: readonly ServiceRoute[]): ServiceRoute[] {
  const takers = claims.filter((one) => claimOf(one).isTaking);
  const yieldsTo = (one: ServiceRoute, taker: ServiceRoute) =>
    one.route.path === taker.route.path && claimOf(one).rank < claimOf(taker).rank;
  return claims.filter((one) => !takers.some((taker) => yieldsTo(one, taker)));
}

/** The handovers that the write from `before` to `after` began. */
export function begunHandovers(before: Service | undefined, after: Service): TakenRoute[] {
  const known = new Set(claimsOf(before).map(({ route }) => route));
  return claimsOf(after).flatMap(({ route, isTaking, takenFrom = '' }) =>
    isTaking && !known.has(route) ? [{ route, holder: takenFrom }] : [],
  );
}

/** For the audit log. */
export function handoverDetails(taken: readonly TakenRoute[]): string[] {
  return taken.map(({ route, holder }) => `takes route ${route} from service ${holder}`);
}

export function isAnswered(tx: ReadTx, target: ServiceRoute, now: number): boolean {
  const { route, service } = target;
  if (route.redirect || isSleeping(service)) return true;
  const { ready, fault } = backendsOf(tx, target, servingOf(tx, service), now);
  return ready > 0 && !fault;
}

/** The routes of `host` that have no stand-in. */
export function establishedRoutes(tx: ReadTx, host: string): ServiceRoute[] {
  return routesOfHost(tx, host).filter((one) => !claimOf(one).hasStandIn);
}

/** Whether a new route takes requests from a shorter prefix or a wildcard. */
export function shadowsRoute(tx: ReadTx, { host, path }: Route): boolean {
  const established = establishedRoutes(tx, host);
  if (established.length > 0) return longestMatch(established, path) !== undefined;
  return establishedRoutes(tx, wildcardOf(host)).length > 0;
}

/** The route that gets the requests of `claim` until that is ready. */
export function predecessorOf(
  tx: ReadTx,
  { route, service }: ServiceRoute,
): ServiceRoute | undefined {
  const [holder] = claimsOfRoute(tx, route);
  if (holder && holder.service.id !== service.id) return holder;
  const established = establishedRoutes(tx, route.host);
  const routes =
    established.length > 0 ? established : establishedRoutes(tx, wildcardOf(route.host));
  return longestMatch(routes, route.path);
}

/** The routes that `service` took from another service, and that `kept` lacks. */
export function droppedTakenRoutes(service: Service, kept: ReadonlySet<string>): TakenRoute[] {
  return routesOf(service.spec).flatMap((route) => {
    const { takenFrom, isTaking } = claimOf({ route, service });
    const name = routeName(route);
    return takenFrom && !isTaking && !kept.has(name) ? [{ route: name, holder: takenFrom }] : [];
  });
}
