// A rollback restores each route's target. Who may use the route, and with which secrets, is decided now.

import { routedPortsOf } from '../../../common/edge/routed-ports.ts';
import { formatRoute, formatRoutes } from '../../../common/edge/routes/format.ts';
import { allowsMore } from '../../../common/edge/routes/ranges.ts';
import { type Route, routeName } from '../../../common/edge/routes/route.ts';
import { matchingRoute, targetOf, withTarget } from '../../../common/edge/routes/target.ts';
import { advise } from '../../../common/remedies/advise.ts';
import type { Remedy } from '../../../common/remedies/remedy.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { RouteSecret } from '../../../proto/gen/swarm/routes.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { seriesOf } from '../../model/file-versions.ts';
import { isMoreOpen, isRestricted } from '../../model/routes/access.ts';
import { routesOf, routesOfHost } from '../../model/routes/hosts.ts';
import { namesakeOf } from '../../model/routes/task-targets.ts';
import { rollbackSpec } from '../../model/services/autoscale.ts';
import { changesTasks } from '../../model/services/dirty.ts';
import type { Deployable } from '../../model/specs/remedy-subject.ts';
import { remedySubject } from '../../model/specs/remedy-subject.ts';
import { nameOf } from '../../model/specs/specs.ts';
import type { ReadTx } from '../../store/types.ts';
import type { RollbackKind } from '../rollback-kind.ts';
import { withRoutes } from '../routes/derive.ts';
import { portsOf, withKeptAllowLists } from './allow-lists.ts';

export interface CurrentRoutes {
  readonly own: readonly Route[];
  /** Those of the stack's other services, from which a rollback of the stack may take a route back. */
  readonly peers?: readonly Route[];
  /** Those of other services that the rollback drops, and whose requests it leads to this one. */
  readonly orphans?: readonly Route[];
}

/** The spec that a failed update or canary returns to. */
export function automaticRollbackSpec(
  tx: ReadTx,
  service: Service,
  previous: ServiceSpec,
): ServiceSpec {
  const own = routesOf(service.spec);
  const routed = withCurrentRules(tx, previous, { own }, 'automatic');
  return rollbackSpec(service, withKeptAllowLists(routed, portsOf(service.spec), 'automatic'));
}

export function withCurrentRules(
  tx: ReadTx,
  previous: ServiceSpec,
  { own, peers = [], orphans = [] }: CurrentRoutes,
  kind: RollbackKind,
): ServiceSpec {
  const before = routesOf(previous);
  if (kind === 'whole' || before.length + own.length === 0) return previous;
  const current = [...own, ...peers];
  const added = own.filter((route) => !namesakeOf(route, before));
  const restored = before.map((route) => {
    const latest = withLatestSecrets(tx, route, current);
    const namesake = namesakeOf(route, current);
    const successor = namesake ?? matchingRoute(own, route) ?? renamedTo(route, added);
    const guarded = successor ? withStricterAccess(latest, successor) : latest;
    if (kind === 'manual')
      return guarded.tls === route.tls ? guarded : withHostSource(guarded, before);
    return namesake ? withOptionsOf(guarded, namesake) : withHostSource(guarded, current);
  });
  // Without them, a shorter prefix or a wildcard would serve their requests to anybody.
  const guards = [...added, ...orphans].filter(isRestricted).flatMap((route) => {
    const outer = matchingRoute(restored, route);
    if (outer?.redirect || route.redirect) return [];
    if (!outer) return shieldsOther(tx, route, previous) ? route : [];
    const kept = withTarget(route, targetOf(outer));
    return kind === 'manual' && outer.host === route.host ? withHostSource(kept, restored) : kept;
  });
  return withChangedRoutes(previous, [...restored, ...guards]);
}

/** Applies to a rollback's spec the routes that a write adds or removes without changing the release. */
export function withRouteChanges(
  stable: ServiceSpec,
  stored: ServiceSpec | undefined,
  written: ServiceSpec | undefined,
): ServiceSpec {
  const [own, before, after] = [routesOf(stable), routesOf(stored), routesOf(written)];
  const kept = own.filter((route) => namesakeOf(route, after) || !namesakeOf(route, before));
  const added = after
    .filter((route) => !namesakeOf(route, [...before, ...own]))
    .flatMap((route) => asServedBy(route, own, before) ?? []);
  return withChangedRoutes(stable, [...kept, ...added]);
}

/** What a rollback to `wanted` has left as it was, with the remedy. */
export function keptRuleWarnings(wanted: ServiceSpec | undefined, restored: Deployable): string[] {
  return routesOf(restored.spec).flatMap((route) => {
    const [name, old] = [routeName(route), namesakeOf(route, routesOf(wanted))];
    if (old && formatRoute(old) === formatRoute(route)) return [];
    const kept = `route ${name} keeps its current access rules and secrets, which a rollback restores only with --restore-access`;
    // The name of a secret stands for its newest version, so no flag leads back to an older one.
    if (old && !isMoreOpen(old, route)) return kept;
    const service = remedySubject(restored);
    const remedy: Remedy = old
      ? { action: 'add-route', service, route: old }
      : { action: 'remove-route', service, name };
    return advise`${kept}. To lift them now: ${remedy}`.advice;
  });
}

/** `route` with the target of the stable version; undefined if that has none for it. */
function asServedBy(
  route: Route,
  stable: readonly Route[],
  current: readonly Route[],
): Route | undefined {
  if (route.redirect) return route;
  const sibling = current.find(({ port }) => port === route.port);
  const old =
    (sibling && namesakeOf(sibling, stable)) ?? stable.find(({ port }) => port === route.port);
  if (!old?.port) return undefined;
  const { port, protocol } = targetOf(old);
  return withTarget(route, { ...targetOf(route), port, protocol });
}

/** Whether another service's shorter prefix would serve the path, and `previous` can serve it instead. */
function shieldsOther(tx: ReadTx, route: Route, previous: ServiceSpec): boolean {
  const routes = routesOfHost(tx, route.host);
  const holder = routes.find((one) => one.route.path === route.path)?.service;
  if (!holder?.spec || nameOf(holder.spec) !== nameOf(previous)) return false;
  const others = routes.filter(({ service }) => service !== holder).map((one) => one.route);
  const hasPort =
    routedPortsOf(previous.endpoint).includes(route.port) ||
    !changesTasks(holder.spec, { ...previous, endpoint: holder.spec.endpoint });
  return hasPort && matchingRoute(others, route) !== undefined;
}

function withChangedRoutes(spec: ServiceSpec, routes: readonly Route[]): ServiceSpec {
  if (formatRoutes(routes) === formatRoutes(routesOf(spec))) return spec;
  const changed = withRoutes(spec, routes);
  // Fewer ports would replace the tasks that the spec still has.
  const ports = routedPortsOf(spec.endpoint);
  const hasAll = routedPortsOf(changed.endpoint).every((port) => ports.includes(port));
  return hasAll ? { ...changed, endpoint: spec.endpoint } : changed;
}

function renamedTo(route: Route, added: readonly Route[]): Route | undefined {
  const routed = added.filter(({ port }) => port > 0);
  return (
    routed.find(({ path }) => path === route.path) ?? routed.find(({ host }) => host === route.host)
  );
}

function withStricterAccess(route: Route, current: Route): Route {
  // A password that came with HTTPS must not travel in clear.
  const keepsTls =
    route.tls === 'off' && route.host === current.host && current.basicAuth && !route.basicAuth;
  return {
    ...route,
    ...(keepsTls && { tls: current.tls, cert: current.cert }),
    allow: allowsMore(route.allow, current.allow) ? current.allow : route.allow,
    basicAuth: current.basicAuth ?? route.basicAuth,
  };
}

function withOptionsOf(route: Route, current: Route): Route {
  const { tls, cert, hstsSeconds } = current;
  // Another port may rely on the restrictions that it had.
  const { allow, basicAuth } = route.port === current.port ? current : route;
  const shared = { ...route, tls, cert, hstsSeconds, allow, basicAuth };
  if (route.redirect || current.redirect) return shared;
  const { timeoutMs, idleTimeoutMs, maxBodyBytes, stickyCookie } = current;
  return { ...shared, timeoutMs, idleTimeoutMs, maxBodyBytes, stickyCookie };
}

/** A host has one certificate, so `route` names the source that `others` do. */
function withHostSource(route: Route, others: readonly Route[]): Route {
  const secure = others.filter(({ host, tls }) => host === route.host && tls !== 'off');
  if (route.tls === 'off' || secure.length === 0) return route;
  const source = secure.find(({ tls }) => tls !== '');
  return { ...route, tls: source?.tls ?? '', cert: source?.cert };
}

/** The version that a route uses now, or else the newest. */
function withLatestSecrets(tx: ReadTx, route: Route, current: readonly Route[]): Route {
  const latest = (secret: RouteSecret | undefined, use: 'cert' | 'basicAuth') => {
    const [stored] = secret ? tx.find('secret', { name: secret.name }) : [];
    const series = stored ? seriesOf(tx, 'secret', stored) : [];
    const used = new Set(current.map((one) => one[use]?.name));
    const found = series.find(({ spec }) => used.has(nameOf(spec))) ?? series[0];
    if (found) return found === stored ? secret : { name: nameOf(found.spec), id: found.id };
    // It was removed, as a rotation does with a version that no spec uses.
    return (secret && namesakeOf(route, current)?.[use]) ?? secret;
  };
  return {
    ...route,
    cert: latest(route.cert, 'cert'),
    basicAuth: latest(route.basicAuth, 'basicAuth'),
  };
}
