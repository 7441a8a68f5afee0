// Refuses a change of routes that the tasks of an old version could not serve while they remain.

import { invalid } from '../../../common/errors.ts';
import { type Route, routeName } from '../../../common/routes/route.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { activeCanary, splitsRequests, stableVersionOf } from '../../model/canary.ts';
import { routesOf } from '../../model/routes/hosts.ts';
import {
  exposesOldPort,
  namesakeOf,
  oldVersionsOf,
  targetOfTask,
} from '../../model/routes/task-targets.ts';
import type { ReadTx } from '../../store/types.ts';

/** `service` has its route claims. */
export function refuseUnservedRoutes(tx: ReadTx, stored: Service, service: Service): void {
  refuseExposedPort(tx, stored, service);
  if (activeCanary(service) && splitsRequests(service)) refuseLostRoute(service);
}

function refuseExposedPort(tx: ReadTx, stored: Service, service: Service): void {
  for (const route of routesOf(service.spec)) {
    const before = namesakeOf(route, routesOf(stored.spec));
    if (!before || !exposesOldPort(route, before)) continue;
    const isStranded = oldVersionsOf(tx, service).some(
      ({ sample, runningTasks }) => runningTasks > 0 && !targetOfTask({ route, service }, sample),
    );
    if (!isStranded) continue;
    throw invalid(
      `route ${routeName(route)} changes its port and admits more clients, which would expose port ${before.port} of the old tasks to them`,
      'Change the port first, and allow or basic-auth in a second update.',
    );
  }
}

/** An added route may wait for the new version: it has no users yet. */
function refuseLostRoute(service: Service): void {
  const stable = stableVersionOf(service);
  const routes = routesOf(service.spec).filter(({ redirect }) => !redirect);
  const isServed = (route: Route) => targetOfTask({ route, service }, stable) !== undefined;
  const unserved = routes.find((route) => !isServed(route));
  const served = new Set(routes.filter(isServed).map(routeName));
  const stays = (route: Route) => route.redirect || served.has(routeName(route));
  if (!unserved || routesOf(stable.spec).every(stays)) return;
  throw invalid(
    `the old version could not serve ${routeName(unserved)} during the canary: its port changes together with its host, path or access rules`,
    'Change the port in an update of its own, or update without a canary ("--canary none").',
  );
}
