import { levelOf } from '../../../../common/cluster/feature-level.ts';
import { ALLOW_LISTS_FEATURE_LEVEL as LEVEL } from '../../../../common/edge/allow-lists.ts';
import { isRouted } from '../../../../common/edge/routed-ports.ts';
import { ROUTES_FEATURE_LEVEL } from '../../../../common/edge/routes/route.ts';
import type { Node } from '../../../../proto/gen/swarm/objects.ts';
import { hasRestrictedPort } from '../../../model/networks/allow-lists.ts';
import { checkOf, type Filter, nodes } from './filter.ts';

/** An earlier release would publish a host-mode port to everyone, and not announce the change of a list. */
export const allowListsFilter: Filter = {
  name: 'AllowLists',
  prepare(task) {
    if (!hasRestrictedPort(task)) return undefined;
    return checkOf(({ node }) => {
      if (enforcesAllowLists(node)) return undefined;
      const had = `level ${levelOf(node.description) ?? 0}`;
      return { wanted: `feature level ${LEVEL} for ports with allow=`, had };
    });
  },
  summary: (count) => `ports with allow= require an upgrade of swarmd on ${nodes(count)}`,
};

export function enforcesAllowLists({ description }: Node): boolean {
  return (levelOf(description) ?? 0) >= LEVEL;
}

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
