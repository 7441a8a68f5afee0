// A route's port, protocol and stripped prefix belong to a version: a task keeps them until it is replaced.

import { groupBy } from '../../../common/base/group-by.ts';
import { routedPortsOf } from '../../../common/edge/routed-ports.ts';
import {
  ROUTE_LIFETIMES_FEATURE_LEVEL,
  type Route,
  routeName,
} from '../../../common/edge/routes/route.ts';
import {
  matchingRoute,
  type RouteTarget,
  targetKey,
  targetOf,
} from '../../../common/edge/routes/target.ts';
import type { Endpoint, RouteClaim, Service, Task } from '../../../proto/gen/swarm/objects.ts';
import type { EarlierTarget } from '../../../proto/gen/swarm/routes.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import type { ReadTx } from '../../store/types.ts';
import { supportsLevel } from '../nodes/cluster-level.ts';
import { releasesOf } from '../releases/record.ts';
import { hasStableVersion, stableVersionOf } from '../services/canary.ts';
import { changesTasks, isDirty } from '../services/dirty.ts';
import { isRunnable, isRunning } from '../tasks/tasks.ts';
import { isMoreOpen } from './access.ts';
import { claimOf, routesOf, type ServiceRoute } from './hosts.ts';
import { awaitsTargetCheck } from './response-check.ts';

/** A task, or a service in place of the tasks that it will create. */
export interface Versioned extends Pick<Task, 'specVersion'> {
  readonly endpoint?: Pick<Endpoint, 'spec'> | undefined;
}

/** A version that does not follow the routes of the spec that is being written. */
export interface OldVersion {
  readonly index: number;
  /** Stands for all its tasks. */
  readonly sample: Versioned;
  readonly runningTasks: number;
}

export function versionIndex({ specVersion }: Pick<Task, 'specVersion'>): number {
  return specVersion?.index ?? 0;
}

/** How entry nodes reach `task` for a route; undefined if it lacks the port. */
export function targetOfTask(served: ServiceRoute, task: Versioned): RouteTarget | undefined {
  const { earlier, previousPort } = claimOf(served);
  const index = versionIndex(task);
  const target =
    earlier?.targets.find(({ specVersions }) => specVersions.includes(index))?.target ??
    targetOf(served.route);
  const ports = routedPortsOf(task.endpoint?.spec);
  const port = [target.port, previousPort].find((one) => ports.includes(one));
  return port === undefined ? undefined : { ...target, port };
}

/** The part of each route's claim that serves the old versions, while `tx` still has the old spec. */
export function keptTargetsOf(
  tx: ReadTx,
  service: Service,
): (route: Route) => Pick<RouteClaim, 'previousPort' | 'earlier'> {
  const stored = tx.get('service', service.id);
  const versions = stored?.spec?.routing ? oldVersionsOf(tx, service) : [];
  return (route) => {
    const targets = stored && route.port > 0 ? earlierTargets(stored, route, versions) : [];
    const ports = targets.map(({ target }) => target?.port);
    const isStored = targets.length > 0 && supportsLevel(tx, ROUTE_LIFETIMES_FEATURE_LEVEL);
    return {
      previousPort: ports.find((port) => port !== route.port) ?? 0,
      earlier: isStored ? { targets } : undefined,
    };
  };
}

export function hasEarlierTargets({ routeClaims }: Service): boolean {
  return Boolean(
    routeClaims?.absorbed || routeClaims?.claims.some(({ earlier, former }) => earlier ?? former),
  );
}

/** Ended tasks count, since a restart may copy one. The most widely running version comes first. */
export function oldVersionsOf(tx: ReadTx, service: Service): OldVersion[] {
  const isCurrent = (task: Task) => !isDirty(service, task, tx.get('node', task.nodeId));
  const serves = (task: Task) => isRunnable(task) && isRunning(task);
  const tasks = tx.find('task', { serviceId: service.id });
  const isHeld = awaitsTargetCheck(service);
  const versions = new Map<number, OldVersion>();
  const add = (index: number, sample: Versioned | undefined, runningTasks = 0) => {
    if (sample && !versions.has(index)) versions.set(index, { index, sample, runningTasks });
  };
  for (const [index, own] of groupBy(tasks, versionIndex))
    if (isHeld || !own.some(isCurrent)) add(index, own[0], own.filter(serves).length);
  const stable = stableVersionOf(service);
  if (hasStableVersion(service)) add(versionIndex(stable), stable);
  // If the candidate is rejected, new tasks get the release before it.
  const { accepted, barrier, candidate } = releasesOf(service);
  const { spec, version: specVersion } = barrier?.release ?? accepted;
  const fallback = { specVersion, endpoint: { spec: spec?.endpoint } };
  const hasTasks = tasks.some((task) => versionIndex(task) === versionIndex(fallback));
  if (candidate && spec && !hasTasks && changesTasks(spec, service.spec))
    add(versionIndex(fallback), fallback);
  // The orchestrator may be creating a task of that version just now.
  const stored = tx.get('service', service.id);
  if (stored && changesTasks(stored.spec, service.spec))
    add(versionIndex(stored), { ...stored, endpoint: { spec: stored.spec?.endpoint } });
  if (isHeld) add(versionIndex(service), tasks.filter(serves).find(isCurrent) ?? stored);
  return [...versions.values()].sort((a, b) => b.runningTasks - a.runningTasks);
}

/** The targets that `versions` keep when `route` is written to `stored`, in the same order. */
function earlierTargets(
  stored: Service,
  route: Route,
  versions: readonly OldVersion[],
): EarlierTarget[] {
  const own = targetKey(targetOf(route));
  return byTarget(versions, (sample) => keptTarget(stored, route, sample)).filter(
    ({ target }) => target && targetKey(target) !== own,
  );
}

/** Without the targets that have none of those versions. */
export function withVersions(
  targets: readonly EarlierTarget[],
  isKept: (version: number) => boolean,
): EarlierTarget[] {
  return targets
    .map((one) => ({ ...one, specVersions: one.specVersions.filter(isKept) }))
    .filter(({ specVersions }) => specVersions.length > 0);
}

export function byTarget(
  versions: readonly OldVersion[],
  targetOfSample: (sample: Versioned) => RouteTarget | undefined,
): EarlierTarget[] {
  const kept = versions.flatMap(({ index, sample }) => {
    const target = targetOfSample(sample);
    return target ? { index, target } : [];
  });
  return [...groupBy(kept, ({ target }) => targetKey(target)).values()].map((group) => ({
    target: group[0]?.target,
    specVersions: group.map(({ index }) => index),
  }));
}

/** How `task` has been getting the requests of `route`, which `stored` may not have yet. */
function keptTarget(stored: Service, route: Route, task: Versioned): RouteTarget | undefined {
  const routes = routesOf(stored.spec);
  const targetOn = (one: Route) => targetOfTask({ route: one, service: stored }, task);
  const before = matchingRoute(routes, route);
  if (before && !before.redirect)
    return exposesOldPort(route, before) ? undefined : targetOn(before);
  // A new host or path. The port still speaks what it did.
  const onPort = routes.flatMap((one) => {
    const target = targetOn(one);
    return target?.port === route.port ? { target, isRenamed: one.path === route.path } : [];
  });
  const renamed = onPort.find(({ isRenamed }) => isRenamed)?.target;
  return renamed ?? (onPort[0] && { ...targetOf(route), protocol: onPort[0].target.protocol });
}

/** The old port may be an admin interface, which relies on the restrictions that it had. */
export function exposesOldPort(route: Route, before: Route): boolean {
  return (
    before.port > 0 && route.port > 0 && route.port !== before.port && isMoreOpen(route, before)
  );
}

export function namesakeOf(route: Route, routes: readonly Route[]): Route | undefined {
  return routes.find((one) => routeName(one) === routeName(route));
}

/** Whether a write is a release: it replaces tasks, or redirects their traffic. */
export function changesRelease(
  from: ServiceSpec | undefined,
  to: ServiceSpec | undefined,
): boolean {
  return changesVersion(from, to) || routesOf(to).some((route) => replacedHost(route, from, to));
}

/** Tasks and targets belong to one version of a service, and hosts to all. */
export function changesVersion(
  from: ServiceSpec | undefined,
  to: ServiceSpec | undefined,
): boolean {
  const isRetargeted = (route: Route) => {
    const before = namesakeOf(route, routesOf(from));
    return route.port && before?.port && targetKey(targetOf(before)) !== targetKey(targetOf(route));
  };
  return changesTasks(from, to) || routesOf(to).some(isRetargeted);
}

/** The route of `from` whose clients `route` gets under another host name, by a rename or a new redirect. */
export function replacedHost(
  route: Route,
  from: ServiceSpec | undefined,
  to: ServiceSpec | undefined,
): Route | undefined {
  if (!route.port) return undefined;
  const after = new Map(routesOf(to).map((one) => [routeName(one), one]));
  const isNew = !namesakeOf(route, routesOf(from));
  return routesOf(from).find((old) => {
    if (!old.port || old.path !== route.path) return false;
    const kept = after.get(routeName(old));
    return kept ? kept.redirect === route.host : isNew && old.port === route.port;
  });
}
