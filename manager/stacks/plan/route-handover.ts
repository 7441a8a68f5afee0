// Orders a rollout so that a service releases a route only when its successor is ready.

import type { Steps } from '../../../common/async/time-slices.ts';
import { conflict } from '../../../common/base/errors.ts';
import { type Route, routeName } from '../../../common/edge/routes/route.ts';
import { matchingRoute } from '../../../common/edge/routes/target.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { StackEntry } from '../../../proto/gen/swarm/stacks.ts';
import { byName, findByName, mergedSpec } from '../../admission/stack/specs.ts';
import { owningStack } from '../../model/owners.ts';
import { routesOf } from '../../model/routes/hosts.ts';
import { changesTasks } from '../../model/services/dirty.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { serviceOf } from '../../model/specs/stack-content.ts';
import type { ReadTx } from '../../store/types.ts';
import type { PlanContext } from '../plan-context.ts';
import { awaitedKeys, keyOf } from '../revisions.ts';
import { type Fate, remedy } from './handover.ts';
import { withAdmission } from './limits.ts';
import { WaitGraph } from './order.ts';
import { takenRoutesOf } from './taken-routes.ts';

/** By key. */
type Entries = ReadonlyMap<string, StackEntry>;
/** By route name, the entry that wants it. */
type Claims = ReadonlyMap<string, StackEntry>;

/** The stack's current routes by name, and one route of each host that the stack owns. */
interface Held {
  readonly byName: Map<string, Route>;
  readonly byHost: Map<string, Route>;
}

/** Throws SWM_CONFLICT if two services of the stack would end up with one route. */
export function* withRouteHandovers(
  { tx, stack, isRollback }: PlanContext,
  planned: Entries,
  fateOf: (name: string) => Fate,
): Steps<Entries> {
  const claims = yield* claimsOf(planned);
  if (claims.size === 0) return planned;
  const deployed = new Set([...planned.values()].map(serviceName));
  const held: Held = { byName: new Map(), byHost: new Map() };
  for (const holder of tx.find('service', { stack })) {
    const name = nameOf(holder.spec);
    if (!deployed.has(name)) refuseKeptRoutes(holder, fateOf(name), claims);
    for (const route of routesOf(holder.spec)) {
      held.byName.set(routeName(route), route);
      if (owningStack('service', holder) === stack) held.byHost.set(route.host, route);
    }
    yield;
  }
  const graph = new WaitGraph();
  for (const [key, entry] of planned)
    for (const awaited of awaitedKeys(entry)) graph.add(key, awaited);
  const wanted = [...planned.values()].flatMap(({ service }) => routesOf(service?.spec));
  // A shorter prefix inherits the requests of a route that goes.
  const successorOf = (route: Route) =>
    claims.get(routeName(route)) ?? claims.get(routeName(matchingRoute(wanted, route) ?? route));
  const served = [...held.byName.values()];
  const splits = wanted.flatMap((route) => {
    const outer = !held.byName.has(routeName(route)) && matchingRoute(served, route);
    const heir = claims.get(routeName(route));
    return outer && heir ? { outer, heir } : [];
  });
  const entries = new Map<string, StackEntry>();
  for (const [key, entry] of planned) {
    const current = routesOf(findByName(tx, 'service', serviceName(entry))?.spec);
    const { routeSuccessors, retainedRoutes } = releases(key, current, successorOf, graph);
    if (!isRollback)
      refuseRetainedPort(
        tx,
        entry,
        current.filter((route) => retainedRoutes.includes(routeName(route))),
      );
    // Its new version may no longer serve a path that another service splits off.
    const heirs = splits.flatMap(({ outer, heir }) => (current.includes(outer) ? keyOf(heir) : []));
    const waiters = heirs.length > 0 ? graph.waitersOf(key) : undefined;
    const awaited = heirs.filter((heir) => heir !== key && !waiters?.has(heir));
    for (const heir of awaited) graph.add(key, heir);
    const fields = {
      routeSuccessors: [...new Set([...routeSuccessors, ...awaited])],
      retainedRoutes,
      heldRoutes: inheritedRoutes(entry, current.map(routeName), held),
    };
    const isNeeded = Object.values(fields).some(({ length }) => length > 0);
    entries.set(key, isNeeded ? withAdmission(entry, fields) : entry);
    yield;
  }
  return entries;
}

function* claimsOf(planned: Entries): Steps<Claims> {
  const claims = new Map<string, StackEntry>();
  for (const entry of planned.values()) {
    for (const name of routesOf(entry.service?.spec).map(routeName)) {
      const other = claims.get(name);
      if (other) {
        const message = `services ${serviceName(other)} and ${serviceName(entry)} both have route ${name}`;
        throw conflict(message, 'Give each a host or path of its own.');
      }
      claims.set(name, entry);
    }
    yield;
  }
  return claims;
}

/** A pruned service needs no ordering: it is removed when all others are ready. */
function refuseKeptRoutes({ spec }: Service, fate: Fate, claims: Claims): void {
  if (fate.kind === 'pruned') return;
  for (const name of routesOf(spec).map(routeName)) {
    const successor = claims.get(name);
    if (!successor || takenRoutesOf(successor).some(({ route }) => route === name)) continue;
    const problem = `service ${serviceName(successor)} has route ${name}, which service ${nameOf(spec)} still holds`;
    throw conflict(
      `${problem}: ${remedy(nameOf(spec), fate)}`,
      'To move only the route, deploy with --take-routes.',
    );
  }
}

/** Service `key` waits for the successors of its `current` routes, or retains a route if that would be a cycle. */
function releases(
  key: string,
  current: readonly Route[],
  successorOf: (route: Route) => StackEntry | undefined,
  graph: WaitGraph,
): { routeSuccessors: string[]; retainedRoutes: string[] } {
  const successors = new Set<string>();
  const retainedRoutes: string[] = [];
  let waiters: ReadonlySet<string> | undefined;
  for (const route of current) {
    const successor = successorOf(route);
    if (!successor || keyOf(successor) === key) continue;
    waiters ??= graph.waitersOf(key);
    if (waiters.has(keyOf(successor))) retainedRoutes.push(routeName(route));
    else successors.add(keyOf(successor));
  }
  for (const successor of successors) graph.add(key, successor);
  return { routeSuccessors: [...successors], retainedRoutes };
}

/** New tasks would have to listen on a port that the file no longer names, or the deploy would wait in vain. */
function refuseRetainedPort(tx: ReadTx, entry: StackEntry, retained: readonly Route[]): void {
  const wanted = routesOf(entry.service?.spec);
  const lost = retained.find(({ port }) => port > 0 && !wanted.some((one) => one.port === port));
  const stored = lost && findByName(tx, 'service', serviceName(entry))?.spec;
  if (!lost || !stored || wanted.length === 0) return;
  const before = byName(tx, stored);
  const after = { ...mergedSpec(serviceOf(entry), before), endpoint: before.endpoint };
  if (!changesTasks(before, after)) return;
  throw conflict(
    `service ${serviceName(entry)} must serve ${routeName(lost)} on port ${lost.port} until its successor is ready, but its new version has other ports`,
    'Exchange the routes in one deploy, and change the ports in another.',
  );
}

function inheritedRoutes(
  { service }: StackEntry,
  current: readonly string[],
  { byName, byHost }: Held,
): Route[] {
  const added = routesOf(service?.spec).filter((route) => !current.includes(routeName(route)));
  return [
    ...new Set(
      added.flatMap((route) => byName.get(routeName(route)) ?? byHost.get(route.host) ?? []),
    ),
  ];
}

function serviceName({ service }: StackEntry): string {
  return nameOf(service?.spec);
}
