import type { ApiRoute } from '../../api/routes.ts';
import { matchesPath, wildcardOf } from './route.ts';

/** All routes of a host, or else of its wildcard. With a path, only the route that serves it. */
export function selectRoutes<T extends Pick<ApiRoute, 'Host' | 'Path'>>(
  routes: readonly T[],
  { host, path }: { readonly host: string; readonly path?: string },
): T[] {
  const served = routes.some(({ Host }) => Host === host) ? host : wildcardOf(host);
  const ofHost = routes.filter(({ Host }) => Host === served);
  if (path === undefined) return ofHost;
  const matching = ofHost.filter(({ Path }) => matchesPath(Path, path));
  return matching.sort((a, b) => b.Path.length - a.Path.length).slice(0, 1);
}
