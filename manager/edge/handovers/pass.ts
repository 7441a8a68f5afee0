import { type Route, routeName } from '../../../common/edge/routes/route.ts';
import type { RouteClaim, Service } from '../../../proto/gen/swarm/objects.ts';
import type { TakenRoute } from '../../../proto/gen/swarm/routes.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { Stack_State as State } from '../../../proto/gen/swarm/stacks.ts';
import { withoutRoutes } from '../../admission/routes/derive.ts';
import { healthOf } from '../../model/health/convergence.ts';
import { owningStack } from '../../model/owners.ts';
import { mapFormerSpecs } from '../../model/releases/record.ts';
import { claimsOf, claimsOfRoute, isAnswered, isWaiting } from '../../model/routes/handovers.ts';
import { claimOf, routesOf } from '../../model/routes/hosts.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { findStack, isUnderWay } from '../../model/specs/stack-content.ts';
import { stackOf } from '../../store/index-keys.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { destinationFault } from './destinations.ts';

const POLL_MS = 500;

interface Due {
  readonly routes: readonly Route[];
  /** The wall-clock time at which more may be due without a commit. */
  readonly changesAt: number | undefined;
}

/**
 * A stand-in yields to the first task that answers. A holder yields only when no automatic rollback can
 * remove the route again, and then yields all routes at once.
 */
export function dueRoutes(tx: ReadTx, service: Service, now: number): Due {
  const claim = (route: Route) => claimOf({ route, service });
  const answers = (route: Route) => isAnswered(tx, { route, service }, now);
  const waiting = routesOf(service.spec).filter((route) => isWaiting(claim(route)));
  const taken = waiting.filter((route) => claim(route).isTaking);
  const rerouted = waiting.filter((route) => claim(route).former);
  const shadowing = waiting.filter((route) => {
    const { isTaking, hasStandIn, former } = claim(route);
    if (isTaking || (hasStandIn && !answers(route))) return false;
    return !former || !destinationFault(tx, { route, service }, now);
  });
  if (taken.length === 0 || awaitsStack(tx, service, taken.map(claim))) {
    // A redirect depends on another host's certificate and tasks.
    return { routes: shadowing, changesAt: rerouted.length > 0 ? now + POLL_MS : undefined };
  }
  const { state, changesAt } = healthOf(tx, service, { now, sinceIndex: 0 });
  const isReady = state === 'ready' && taken.every(answers);
  return { routes: isReady ? [...shadowing, ...taken] : shadowing, changesAt };
}

/** Gives service `id` those of `routes` that are still due. Returns the ones that other services lost. */
export function passRoutes(
  tx: WriteTx,
  id: string,
  routes: readonly Route[],
  now: number,
): TakenRoute[] {
  const service = tx.get('service', id);
  if (!service) return [];
  const passed = new Map<string, RouteClaim>();
  const taken: TakenRoute[] = [];
  const lost = new Map<Service, Set<string>>();
  const checked = new Set(routes.map(routeName));
  for (const route of dueRoutes(tx, service, now).routes) {
    if (!checked.has(routeName(route))) continue;
    const { isTaking, hasStandIn, awaitsDeploy, handoverFailure, skipsProbe, former, ...claim } =
      claimOf({
        route,
        service,
      });
    const holders = claimsOfRoute(tx, route)
      .filter((other) => isTaking && claimOf(other).rank < claim.rank)
      .map((other) => other.service);
    for (const holder of holders) {
      lost.set(holder, (lost.get(holder) ?? new Set<string>()).add(claim.route));
      taken.push({ route: claim.route, holder: nameOf(holder.spec) });
    }
    // The access log so far is the other owner's.
    const changesOwner = holders.some(
      (holder) => owningStack('service', holder) !== owningStack('service', service),
    );
    passed.set(routeName(route), changesOwner ? { ...claim, since: new Date(now) } : claim);
  }
  if (passed.size === 0) return [];
  for (const [holder, names] of lost) tx.update('service', released(holder, names));
  const claims = claimsOf(service).map((claim) => passed.get(claim.route) ?? claim);
  tx.update('service', { ...service, routeClaims: { ...service.routeClaims, claims } });
  return taken;
}

export function noteFailure(tx: WriteTx, id: string, handoverFailure: string): void {
  const service = tx.get('service', id);
  if (!service) return;
  const claims = claimsOf(service).map((claim) =>
    isWaiting(claim) ? { ...claim, handoverFailure } : claim,
  );
  tx.update('service', { ...service, routeClaims: { ...service.routeClaims, claims } });
}

function awaitsStack(tx: ReadTx, service: Service, claims: readonly RouteClaim[]): boolean {
  const stack = findStack(tx, stackOf('service', service) ?? '');
  if (isUnderWay(stack)) return true;
  return stack?.state === State.FAILED && claims.some(({ awaitsDeploy }) => awaitsDeploy);
}

/** Former specs lose the routes too, so that no rollback claims them. The tasks stay as they are. */
function released(holder: Service, names: ReadonlySet<string>): Service {
  const without = (spec: ServiceSpec) => ({
    ...withoutRoutes(spec, names),
    endpoint: spec.endpoint,
  });
  const claims = claimsOf(holder).filter(({ route }) => !names.has(route));
  return {
    ...mapFormerSpecs(holder, without),
    spec: holder.spec && without(holder.spec),
    routeClaims: claims.length > 0 ? { ...holder.routeClaims, claims } : undefined,
  };
}
