// A release may merge a route into a shorter prefix. Its old tasks still need their own target for that path.

import { routeName } from '../../../common/edge/routes/route.ts';
import { matchingRoute } from '../../../common/edge/routes/target.ts';
import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import type { AbsorbedRoute, Service } from '../../../proto/gen/swarm/objects.ts';
import type { ReadTx } from '../../store/types.ts';
import { changesTasks } from '../services/dirty.ts';
import { isMoreOpen } from './access.ts';
import { routesOf } from './hosts.ts';
import { byTarget, oldVersionsOf, targetOfTask, withVersions } from './task-targets.ts';

export function absorbedRoutesOf({ routeClaims }: Service): readonly AbsorbedRoute[] {
  return routeClaims?.absorbed?.routes ?? [];
}

/** For a write of `service`, while `tx` still has the old spec. */
export function absorbedRoutes(tx: ReadTx, service: Service): AbsorbedRoute[] {
  const stored = tx.get('service', service.id);
  if (!stored) return [];
  const routes = routesOf(service.spec);
  const absorberOf = (address: { host: string; path: string }) => {
    const outer = matchingRoute(routes, address);
    return outer?.port && routeName(outer) !== routeName(address) ? outer : undefined;
  };
  const removed = routesOf(stored.spec).filter((route) => {
    const outer = absorberOf(route);
    return outer?.host === route.host && route.port > 0 && !isMoreOpen(outer, route);
  });
  const carried = absorbedRoutesOf(stored).filter(absorberOf);
  if (removed.length + carried.length === 0) return [];
  const versions = oldVersionsOf(tx, service);
  const isOld = (index: number) => versions.some((version) => version.index === index);
  const added = (changesTasks(stored.spec, service.spec) ? removed : []).map((route) => ({
    host: route.host,
    path: route.path,
    targets: byTarget(versions, (sample) => targetOfTask({ route, service: stored }, sample)),
  }));
  const kept = carried.map((one) => ({ ...one, targets: withVersions(one.targets, isOld) }));
  return [...kept, ...added]
    .filter(({ targets }) => targets.length > 0)
    .slice(-ROUTE_LIMITS.perService.max);
}
