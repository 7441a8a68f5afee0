import { levelOf } from '../../../../common/cluster/feature-level.ts';
import { isRouted } from '../../../../common/edge/routed-ports.ts';
import { ROUTES_FEATURE_LEVEL } from '../../../../common/edge/routes/route.ts';
import { checkOf, type Filter, nodes } from './filter.ts';

/** An earlier release would run a routed task, but drop the proxies' connections to it. */
export const routesFilter: Filter = {
  name: 'Routes',
  prepare(task) {
    if (!isRouted(task.endpoint?.spec)) return undefined;
    return checkOf(({ node }) => {
      const level = levelOf(node.description) ?? 0;
      if (level >= ROUTES_FEATURE_LEVEL) return undefined;
      return { wanted: `feature level ${ROUTES_FEATURE_LEVEL} for routes`, had: `level ${level}` };
    });
  },
  summary: (count) => `routes require an upgrade of swarmd on ${nodes(count)}`,
};
