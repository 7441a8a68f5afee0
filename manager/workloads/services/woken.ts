import { type Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { UpdateStatus_UpdateState as UpdateState } from '../../../proto/gen/swarm/types.ts';
import { newResponseCheck } from '../../model/routes/response-check.ts';
import { isSleeping } from '../../model/services/autoscale.ts';
import { isDirty } from '../../model/services/dirty.ts';
import { nextLogicalTime } from '../../model/tasks/logical-time.ts';
import { byAge } from '../../model/tasks/tasks.ts';
import type { ReadTx } from '../../store/types.ts';

/**
 * A sleeping service has no task to replace, so the orchestrator would start no update, and a bad
 * release would escape its failure action. Nor has a stopped one, whose routes its start must check.
 */
export function withWakingUpdate(
  tx: ReadTx,
  stored: Service,
  service: Service,
  now: number,
): Service {
  const starts = stored.stopped && !service.stopped && newResponseCheck(service);
  if (!(isSleeping(stored) || starts) || service.updateStatus) return service;
  const last = tx
    .find('task', { serviceId: stored.id })
    .filter(({ wasStopped }) => wasStopped)
    .sort(byAge)
    .at(-1);
  const asleep = { ...Task.fromPartial({}), spec: stored.spec?.task, endpoint: stored.endpoint };
  const old = starts ? last : asleep;
  if (!old || !isDirty(service, old, undefined)) return service;
  const updateStatus = {
    state: UpdateState.UPDATING,
    message: 'update in progress',
    startedAt: new Date(now),
    logicalTime: nextLogicalTime(stored, tx.find('task', { serviceId: stored.id }), now),
  };
  return { ...service, updateStatus };
}
