import { routeName } from '../../common/routes/route.ts';
import type { Service } from '../../proto/gen/swarm/objects.ts';
import { rankOf, routesOf } from '../model/routes/hosts.ts';
import type { ReadTx } from '../store/types.ts';

/** Ranks each new route of `service` behind the services that still have it. */
export function withRouteRanks(tx: ReadTx, service: Service): Service {
  if (!service.spec?.routing && !service.routeRanks) return service;
  const ranks = routesOf(service.spec).flatMap((route) => {
    const holders = tx
      .find('service', { routeHost: route.host })
      .filter(({ spec }) =>
        routesOf(spec).some(({ host, path }) => path === route.path && host === route.host),
      );
    const rank = holders.some(({ id }) => id === service.id)
      ? rankOf({ route, service })
      : Math.max(0, ...holders.map((holder) => rankOf({ route, service: holder }) + 1));
    return rank > 0 ? [{ route: routeName(route), rank }] : [];
  });
  return { ...service, routeRanks: ranks.length > 0 ? { ranks } : undefined };
}
