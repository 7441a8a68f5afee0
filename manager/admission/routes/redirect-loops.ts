import { isDeepStrictEqual } from 'node:util';
import { conflict } from '../../../common/base/errors.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { routeName } from '../../../common/edge/routes/route.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { afterHandovers } from '../../model/routes/handovers.ts';
import { routesOf, type ServiceRoute } from '../../model/routes/hosts.ts';
import { redirectLoop } from '../../model/routes/redirects.ts';
import type { ReadTx } from '../../store/types.ts';
import { refuseNew, type Violations, violation } from '../violations.ts';

/** For a write of `service`. A route that it drops may also close a loop, through a shorter prefix or a wildcard. */
export function refuseServiceLoops(tx: ReadTx, service: Service): void {
  const stored = routesOf(tx.get('service', service.id)?.spec);
  if (isDeepStrictEqual(stored, routesOf(service.spec))) return;
  const own = new Set(routesOf(service.spec).map(routeName));
  const before = allRoutes(tx);
  const others = before.filter(
    (one) => one.service.id !== service.id && !own.has(routeName(one.route)),
  );
  refuseNew(loopsIn([...others, ...serviceRoutes(service)]), loopsIn(before));
}

/** For a deploy. Only its final state counts, so it may reverse a redirect. */
export function refuseNewLoops(before: ReadTx, after: ReadTx): void {
  refuseNew(loopsIn(allRoutes(after)), loopsIn(allRoutes(before)));
}

function allRoutes(tx: ReadTx): ServiceRoute[] {
  return tx.find('service', { hasRoutes: true }).flatMap(serviceRoutes);
}

function serviceRoutes(service: Service): ServiceRoute[] {
  return routesOf(service.spec).map((route) => ({ route, service }));
}

/** The longest path of a loop's routes travels the whole loop, so the routes' own paths find every loop. */
function* loopsIn(routes: readonly ServiceRoute[]): Violations {
  if (!routes.some(({ route }) => route.redirect)) return;
  const claims = groupBy(routes, ({ route }) => routeName(route));
  const final = [...claims.values()].flatMap((same) =>
    same.length > 1 ? afterHandovers(same) : same,
  );
  const byHost = groupBy(final, ({ route }) => route.host);
  for (const { route } of final) {
    const loop = redirectLoop((host) => byHost.get(host) ?? [], route);
    if (loop)
      yield violation(
        conflict(
          `the redirects would form a loop: ${loop}`,
          'Give one of these routes a port instead of redirect.',
        ),
      );
  }
}
