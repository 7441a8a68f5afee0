import type { FastifyRequest } from 'fastify';
import { invalid, SwarmError } from '../../../common/base/errors.ts';
import { truncatedList } from '../../../common/base/text.ts';
import { ROUTE_LIFETIMES_FEATURE_LEVEL } from '../../../common/edge/routes/route.ts';
import { type ManagerApi, nodeName, supportsLevel } from '../../../manager/index.ts';
import { controlFor } from '../control.ts';
import type { Filters } from '../http/filters.ts';

const NODES_SHOWN = 3;

/** Waits until the entry nodes have loaded the routes of the one service or stack that `filters` name. */
export async function awaitLoaded(
  manager: ManagerApi,
  request: FastifyRequest,
  filters: Filters,
): Promise<void> {
  const [services, stacks] = [filters.values('service'), filters.values('stack')];
  if (services.length + stacks.length !== 1)
    throw invalid('"loaded" requires a filter for one service or one stack');
  if (!manager.readLocal((tx) => supportsLevel(tx, ROUTE_LIFETIMES_FEATURE_LEVEL))) return;
  const [[service = ''], [stack = '']] = [services, stacks];
  const serviceId =
    service && (manager.readLocal((tx) => tx.find('service', { name: service })[0]?.id) ?? service);
  const { lateNodeIds } = await controlFor(manager, request).awaitRoutes({ serviceId, stack });
  if (lateNodeIds.length === 0) return;
  const names = manager.readLocal((tx) => lateNodeIds.map((id) => nodeName(tx, id)));
  throw new SwarmError(
    'SWM_TIMEOUT',
    `the change is stored, but the previous routes still apply on ${truncatedList(names, NODES_SHOWN)}`,
    { hint: 'Check the log of swarmd there, and then "swarmctl route ls".' },
  );
}
