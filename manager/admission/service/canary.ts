import { failedPrecondition, invalid } from '../../../common/errors.ts';
import { routedPortsOf } from '../../../common/net/routed-ports.ts';
import { type Route, routeName } from '../../../common/routes/route.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { activeCanary, hasStableVersion, splitsRequests } from '../../model/canary.ts';
import { canaryObstacle } from '../../model/canary-obstacle.ts';
import { isNewRelease } from '../../model/dirty.ts';
import { claimOf, routesOf } from '../../model/routes/hosts.ts';
import { nameOf } from '../../model/specs.ts';

/** An obstacle that appeared later, such as an image's volume, refuses the next release but no scale. */
export function admitCanary(stored: Service | undefined, service: Service): void {
  const { spec } = service;
  if (!spec?.canary) {
    if (stored && !isNewRelease(stored.spec, spec)) refuseInCanary(stored, 'drop its policy');
    return;
  }
  if (stored?.spec?.canary && !isNewRelease(stored.spec, spec)) return;
  const obstacle = canaryObstacle(service);
  if (!obstacle) return;
  throw invalid(
    `service ${nameOf(spec)} cannot have a canary: ${obstacle.reason}`,
    `${obstacle.remedy}, or remove the canary policy ("--canary none").`,
  );
}

/** `service` has its route claims. An added route may wait for the new version: it has no users yet. */
export function refuseUnservedRoutes(service: Service): void {
  if (!activeCanary(service) || !splitsRequests(service)) return;
  const ports = routedPortsOf(service.previousSpec?.endpoint);
  const isServed = (route: Route) =>
    ports.includes(route.port) || ports.includes(claimOf({ route, service }).previousPort);
  const routes = routesOf(service.spec).filter(({ redirect }) => !redirect);
  const unserved = routes.find((route) => !isServed(route));
  const served = new Set(routes.filter(isServed).map(routeName));
  const stays = (route: Route) => route.redirect || served.has(routeName(route));
  if (!unserved || routesOf(service.previousSpec).every(stays)) return;
  throw invalid(
    `the old version could not serve ${routeName(unserved)} during the canary: its port changes together with its host, path or access rules`,
    'Change the port in an update of its own, or update without a canary ("--canary none").',
  );
}

/** For requests that would roll the new version out unjudged. */
export function refuseInCanary(service: Service, action: string): void {
  if (!hasStableVersion(service)) return;
  const name = nameOf(service.spec);
  const promote = activeCanary(service) ? `"swarmctl service promote ${name}" or ` : '';
  throw failedPrecondition(
    `service ${name} cannot ${action} while a canary is in progress`,
    `First run ${promote}"swarmctl service rollback ${name}".`,
  );
}
