import { isDeepStrictEqual } from 'node:util';
import { routedPortsOf } from '../../../common/net/routed-ports.ts';
import { type Route, routeName } from '../../../common/routes/route.ts';
import type { RouteClaim, Service } from '../../../proto/gen/swarm/objects.ts';
import type { ReadTx } from '../../store/types.ts';
import { owningStack } from '../owners.ts';
import { isRunnable, isRunning } from '../tasks.ts';
import { claimOf, claimsOfHost, routesOf, type ServiceRoute } from './hosts.ts';

/** For every write of a service's spec, while `tx` still has the old one. */
export function withRouteClaims(tx: ReadTx, service: Service, now: Date | undefined): Service {
  if (!service.spec?.routing)
    return service.routeClaims ? { ...service, routeClaims: undefined } : service;
  const taskPorts = tx
    .find('task', { serviceId: service.id })
    .filter((task) => isRunnable(task) && isRunning(task))
    .map(({ endpoint }) => routedPortsOf(endpoint?.spec));
  const stack = owningStack('service', service);
  const claims = routesOf(service.spec).map((route): RouteClaim => {
    const name = routeName(route);
    const holders = claimsOfHost(tx, route.host).filter((one) => one.route.path === route.path);
    const old = holders.find((one) => one.service.id === service.id);
    if (old)
      return { ...claimOf(old), route: name, previousPort: previousPort(old, route, taskPorts) };
    const peer = holders.find((one) => owningStack('service', one.service) === stack);
    const rank = Math.max(0, ...holders.map((one) => claimOf(one).rank + 1));
    return { route: name, rank, since: peer ? claimOf(peer).since : now, previousPort: 0 };
  });
  return { ...service, routeClaims: { claims } };
}

/** An update may interrupt another one, so most tasks may still have the port before the last. */
function previousPort(
  old: ServiceRoute,
  route: Route,
  taskPorts: readonly (readonly number[])[],
): number {
  // An old port must not be served with fewer restrictions than it had.
  const { basicAuth, allow } = old.route;
  if (basicAuth && basicAuth.name !== route.basicAuth?.name) return 0;
  if (allow.length > 0 && !isDeepStrictEqual(allow, route.allow)) return 0;
  const tasksOn = (port: number) => taskPorts.filter((ports) => ports.includes(port)).length;
  const [best = 0] = [old.route.port, claimOf(old).previousPort]
    .filter((port) => port !== 0 && port !== route.port)
    .sort((a, b) => tasksOn(b) - tasksOn(a));
  return best;
}
