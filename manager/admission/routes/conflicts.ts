// Conflicts between a service's routes and other services. Only new ones refuse a write.

import { type Caller, isAllowed } from '../../../common/api/access/roles.ts';
import { conflict, forbidden, isSwarmError, type SwarmError } from '../../../common/base/errors.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { type Route, routeName } from '../../../common/edge/routes/route.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { describeOwner, owningStack } from '../../model/owners.ts';
import { afterHandovers } from '../../model/routes/handovers.ts';
import { claimOf, claimsOfHost, routesOf, type ServiceRoute } from '../../model/routes/hosts.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { stackOf } from '../../store/index-keys.ts';
import type { ReadTx } from '../../store/types.ts';
import { refuseNew } from '../violations.ts';
import { refuseEntryPortClash } from './entry-ports.ts';
import { hostViolations } from './hosts.ts';
import { refuseServiceLoops } from './redirect-loops.ts';

interface Taker {
  readonly takes: (name: string) => boolean;
  /** Undefined for an admin. */
  readonly caller?: Caller | undefined;
}

/**
 * `handedOver` is set for a write of a rollout, whose plan has checked the stack's final state. Until then
 * its services may share these routes, and disagree on certificates.
 */
export function refuseRouteConflicts(
  tx: ReadTx,
  service: Service,
  handedOver?: readonly Route[],
  { takes, caller }: Taker = { takes: () => false },
): void {
  refuseEntryPortClash(tx, service);
  const isPeer = (other: ServiceRoute) =>
    handedOver !== undefined && stackOf('service', other.service) === stackOf('service', service);
  const shared = new Set(handedOver?.map(routeName));
  const held = new Set(routesOf(tx.get('service', service.id)?.spec).map(routeName));
  for (const [host, routes] of groupBy(routesOf(service.spec), (route) => route.host)) {
    const before = claimsOfHost(tx, host);
    const others = before.filter((other) => other.service.id !== service.id);
    const added = new Set(routes.map(routeName).filter((name) => !held.has(name)));
    for (const other of others) {
      const name = routeName(other.route);
      if (!added.has(name)) continue;
      if (takes(name)) refuseForeign(caller, other);
      else if (!(isPeer(other) && shared.has(name))) throw routeTaken(other);
    }
    if (handedOver) continue;
    const after = [
      ...others.filter(({ route }) => !added.has(routeName(route))),
      ...routes.map((route) => ({ route, service })),
    ];
    const violationsOf = (claims: readonly ServiceRoute[]) =>
      hostViolations(tx, host, afterHandovers(claims));
    refuseNew(violationsOf(after), violationsOf(before));
  }
  if (!handedOver) refuseServiceLoops(tx, service);
}

export function routeConflict(tx: ReadTx, service: Service): SwarmError | undefined {
  try {
    refuseRouteConflicts(tx, service);
    return undefined;
  } catch (error) {
    if (isSwarmError(error)) return error;
    throw error;
  }
}

function refuseForeign(caller: Caller | undefined, { route, service }: ServiceRoute): void {
  const stack = owningStack('service', service);
  if (!caller || isAllowed(caller, 'deploy', stack)) return;
  throw forbidden(
    `route ${routeName(route)} belongs to ${describeOwner(stack)}`,
    'Taking a route requires the right to deploy both services.',
  );
}

function routeTaken({ route, service }: ServiceRoute): SwarmError {
  const { takenFrom, isTaking } = claimOf({ route, service });
  const origin = takenFrom ? `, which ${isTaking ? 'is taking' : 'took'} it from ${takenFrom}` : '';
  const [name, holder] = [routeName(route), nameOf(service.spec)];
  return conflict(
    `route ${name} is already in use by service ${holder}${origin}`,
    `Drop the route, or use another host or path. To move it here without downtime, add --take-routes to "swarmctl stack deploy", "service create" or "service update".`,
  );
}
