import { SwarmError } from '../../../common/base/errors.ts';
import type { AwaitRoutesRequest, AwaitRoutesResponse } from '../../../proto/gen/swarm/routes.ts';
import type { LoadBarrier } from '../../nodes/dispatcher/routes/load-barrier.ts';
import { stackOwner } from '../../nodes/dispatcher/routes/route-table.ts';

export interface LoadBarrierContext {
  /** Absent unless this manager leads. */
  readonly loadBarrier?: Pick<LoadBarrier, 'untilLoaded'> | undefined;
}

/** Reads the leader's memory, without a transaction. */
export async function awaitRoutes(
  { loadBarrier }: LoadBarrierContext,
  { serviceId, stack }: AwaitRoutesRequest,
): Promise<AwaitRoutesResponse> {
  if (!loadBarrier)
    throw new SwarmError('SWM_NOT_LEADER', 'only the leader knows what entry nodes have loaded');
  return { lateNodeIds: await loadBarrier.untilLoaded(serviceId || stackOwner(stack)) };
}
