import { longestMatch, targetOf } from '../../../../common/edge/routes/target.ts';
import type { HostRoute } from '../../../../proto/gen/swarm/routes.ts';
import { absorbedRoutesOf } from '../../../model/routes/absorbed.ts';
import type { ServiceRoute } from '../../../model/routes/hosts.ts';
import { withVersions } from '../../../model/routes/task-targets.ts';

/**
 * Adds an entry for each absorbed path while its old tasks run. It has the rules of the route that
 * absorbed it. `entries` are those of `routes`, in the same order.
 */
export function withAbsorbedRoutes(
  routes: readonly ServiceRoute[],
  entries: readonly HostRoute[],
): HostRoute[] {
  const added = routes.flatMap((served, index) => {
    const { route, versions } = entries[index] ?? {};
    // A longer path could not strip the same prefix.
    if (!route || !versions || targetOf(route).strippedPrefix) return [];
    const live = [...versions.current, ...versions.earlier.flatMap((one) => one.specVersions)];
    return absorbedRoutesOf(served.service).flatMap(({ host, path, targets }) => {
      const own = withVersions(targets, (version) => live.includes(version));
      if (host !== route.host || path === route.path || own.length === 0) return [];
      if (longestMatch(routes, path) !== served) return [];
      const isOther = (version: number) => !own.some((one) => one.specVersions.includes(version));
      const earlier = [...own, ...withVersions(versions.earlier, isOther)];
      return {
        ...(entries[index] as HostRoute),
        route: { ...route, path, stripPrefix: false },
        versions: { ...versions, current: versions.current.filter(isOther), earlier },
      };
    });
  });
  const pathOf = ({ route }: HostRoute) => route?.path ?? '';
  return [...entries, ...added].sort((a, b) => (pathOf(a) < pathOf(b) ? -1 : 1));
}
