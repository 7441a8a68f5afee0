import type { RefusedRoute, RefusedRoutes } from '../../../proto/gen/swarm/routes.ts';
import { abbreviate } from '../../base/abbreviate.ts';
import { ROUTE_LIMITS } from '../../limits/routes.ts';
import { PROXY_ERROR_LENGTH_MAX } from './route.ts';

/** Truncates refused routes to fit a heartbeat and the node's record. */
export function boundedRefusals(refused: readonly RefusedRoute[] = []): RefusedRoutes | undefined {
  const routes = refused.slice(0, ROUTE_LIMITS.refused.max).map(({ name, error }) => ({
    name: name.slice(0, ROUTE_LIMITS.host.max + ROUTE_LIMITS.path.max),
    error: abbreviate(error, PROXY_ERROR_LENGTH_MAX),
  }));
  return routes.length > 0 ? { routes } : undefined;
}
