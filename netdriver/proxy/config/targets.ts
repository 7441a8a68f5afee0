import { pathRulesKey, type RouteTarget, targetOf } from '../../../common/edge/routes/target.ts';
import type { HostRoute } from '../../../proto/gen/swarm/routes.ts';
import type { KnownTask } from './types.ts';

/** The route's own target, and then those of the earlier versions that still have tasks. */
export function targetsOf({ route, versions }: HostRoute): RouteTarget[] {
  const earlier = versions?.earlier.flatMap(({ target }) => target ?? []) ?? [];
  return route && !route.redirect ? [targetOf(route), ...earlier] : [];
}

/** Undefined if the task is newer than the table, which may then not have its target yet. */
export function targetOfTask(
  { route, versions }: HostRoute,
  task: KnownTask,
): RouteTarget | undefined {
  const version = task.specVersion ?? versions?.oldest ?? 0;
  if (!versions || versions.current.includes(version)) return route && targetOf(route);
  return versions.earlier.find(({ specVersions }) => specVersions.includes(version))?.target;
}

/** A spec version whose tasks would be servers with these path rules and this protocol. */
export function versionWith(
  source: HostRoute,
  paths: RouteTarget,
  protocol: string,
): number | undefined {
  const fits = (target: RouteTarget | undefined) =>
    target?.protocol === protocol && pathRulesKey(target) === pathRulesKey(paths);
  if (fits(targetsOf(source)[0])) return undefined;
  return source.versions?.earlier.find(({ target }) => fits(target))?.specVersions[0];
}

/** Whether any task of the route may speak HTTP/2. */
export function usesHttp2(source: HostRoute): boolean {
  return targetsOf(source).some(({ protocol }) => protocol !== 'http');
}
