import type { FailingRoute, FailingRoutes } from '../../../proto/gen/swarm/routes.ts';
import { ROUTE_LIMITS } from '../../limits/routes.ts';

const TEXT_MAX = 64;

/** Truncates failing routes to fit a heartbeat and the node's record. Outages come first. */
export function boundedFailures(failing: readonly FailingRoute[] = []): FailingRoutes | undefined {
  const routes = failing
    .toSorted((a, b) => Number(b.isDown) - Number(a.isDown) || (a.name < b.name ? -1 : 1))
    .slice(0, ROUTE_LIMITS.failing.max)
    .map(({ name, isDown, response, taskIds, h2c }) => ({
      name: name.slice(0, ROUTE_LIMITS.host.max + ROUTE_LIMITS.path.max),
      isDown,
      response: response.slice(0, TEXT_MAX),
      taskIds: taskIds.slice(0, ROUTE_LIMITS.failingTasks.max).map((id) => id.slice(0, TEXT_MAX)),
      h2c,
    }));
  return routes.length > 0 ? { routes } : undefined;
}
