import type { Steps } from '../../common/async/time-slices.ts';
import { type Route, routeName } from '../../common/edge/routes/route.ts';
import type { Service } from '../../proto/gen/swarm/objects.ts';
import type { TakenRoute } from '../../proto/gen/swarm/routes.ts';
import type { ServiceSpec } from '../../proto/gen/swarm/specs.ts';
import type { StackEntry } from '../../proto/gen/swarm/stacks.ts';
import { about } from '../admission/about.ts';
import { withDerivedRoutes, withoutRoutes } from '../admission/routes/derive.ts';
import { hostViolations } from '../admission/routes/hosts.ts';
import { refuseNewLoops } from '../admission/routes/redirect-loops.ts';
import { hostWarnings } from '../admission/routes/warnings.ts';
import { withDerivedPolicies } from '../admission/service/policies.ts';
import { findByName } from '../admission/stack/specs.ts';
import { refuseNew } from '../admission/violations.ts';
import { entryPortClashes, publishedEntryPorts } from '../model/routes/entry-ports.ts';
import { afterHandovers, claimsOfRoute } from '../model/routes/handovers.ts';
import { claimsOfHost, routesOf } from '../model/routes/hosts.ts';
import { nameOf } from '../model/specs/specs.ts';
import { stackOf } from '../store/index-keys.ts';
import type { ReadTx } from '../store/types.ts';
import type { FileVersions } from './files.ts';

/** A spec of a model, with the routes and policies of its labels. Without `versions`, secrets keep their base names. */
export function withPlannedRoutes(
  tx: ReadTx,
  spec: ServiceSpec,
  versions?: FileVersions,
): ServiceSpec {
  const current = findByName(tx, 'service', nameOf(spec))?.spec;
  return about(`service ${nameOf(spec)}`, () =>
    withDerivedRoutes(withDerivedPolicies(spec, current), current, ({ name }) => ({
      name: versions?.resolve('secret', name) ?? name,
      id: '',
    })),
  );
}

/** The routes of an earlier spec that only services outside the stack have now. */
export function lostRoutes(tx: ReadTx, stack: string, spec: ServiceSpec | undefined): TakenRoute[] {
  return routesOf(spec).flatMap((route) => {
    const holders = claimsOfRoute(tx, route).map(({ service }) => service);
    if (!holders[0] || holders.some((one) => stackOf('service', one) === stack)) return [];
    return [{ route: routeName(route), holder: nameOf(holders[0].spec) }];
  });
}

export function withoutLostRoutes(tx: ReadTx, stack: string, spec: ServiceSpec): ServiceSpec {
  return withoutRoutes(spec, new Set(lostRoutes(tx, stack, spec).map(({ route }) => route)));
}

export function retainsRoutes({ admission }: StackEntry): boolean {
  return Boolean(admission?.retainedRoutes.length);
}

/** The routes of `current` that the rollout of `entry` keeps until their successors are ready. */
export function retainedRoutes(
  { admission }: StackEntry,
  current: ServiceSpec | undefined,
): Route[] {
  return routesOf(current).filter((route) => admission?.retainedRoutes.includes(routeName(route)));
}

/** The services that must release the entry ports first: when routes replace a proxy service, or the reverse. */
export function entryPortHolders(tx: ReadTx, spec: ServiceSpec | undefined): Service[] {
  const isOther = (service: Service) => nameOf(service.spec) !== nameOf(spec);
  if (tx.serviceTotals().routes === 0) {
    const clashes = spec?.routing ? entryPortClashes(tx) : [];
    return clashes.flatMap(({ service }) => service ?? []).filter(isOther);
  }
  const held = publishedEntryPorts(tx, findByName(tx, 'service', nameOf(spec))?.spec);
  const takesPort = publishedEntryPorts(tx, spec).some((port) => !held.includes(port));
  return takesPort ? tx.find('service', { hasRoutes: true }).filter(isOther) : [];
}

/** Checks the hosts of a stack in the state that its rehearsal ends with. */
export function* checkHosts(before: ReadTx, after: ReadTx, stack: string): Steps {
  const routes = after.find('service', { stack }).flatMap(({ spec }) => routesOf(spec));
  for (const host of new Set(routes.map((route) => route.host))) {
    const violationsIn = (tx: ReadTx) =>
      hostViolations(tx, host, afterHandovers(claimsOfHost(tx, host)));
    yield refuseNew(violationsIn(after), violationsIn(before));
  }
  yield refuseNewLoops(before, after);
}

export function* stackCertificateWarnings(tx: ReadTx, stack: string): Steps<string[]> {
  const warnings: string[] = [];
  for (const { spec } of tx.find('service', { stack }).filter((one) => one.spec?.routing)) {
    warnings.push(...hostWarnings(tx, spec));
    yield;
  }
  return [...new Set(warnings)];
}
