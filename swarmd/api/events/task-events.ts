import { abbreviate } from '../../../common/base/abbreviate.ts';
import { ALERT_LIMITS } from '../../../common/limits/alerts.ts';
import { type StoreChange, taskName } from '../../../manager/index.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import type { ApiEvent } from './event-hub.ts';

const ACTIONS: Partial<Record<TaskState, string>> = {
  [TaskState.FAILED]: 'fail',
  [TaskState.REJECTED]: 'reject',
};

/** An event for a service's task that fails or is rejected, on any node. */
export function taskEvents(change: StoreChange & { kind: 'task' }, now: number): ApiEvent[] {
  const { id, serviceId, serviceAnnotations, nodeId, status, meta } = change.object;
  if (change.type !== 'update' || !serviceId || !status) return [];
  const action = ACTIONS[status.state];
  if (!action || change.old.status?.state === status.state) return [];
  const attributes = {
    name: taskName(change.object),
    'service.id': serviceId,
    'service.name': serviceAnnotations?.name ?? '',
    'node.id': nodeId,
    error: abbreviate(status.err, ALERT_LIMITS.summary.max),
    ...(status.container?.containerId && { exitCode: `${status.container.exitCode}` }),
  };
  const timeMs = meta?.updatedAt?.getTime() ?? now;
  return [{ type: 'task', action, id, attributes, scope: 'swarm', timeMs }];
}
