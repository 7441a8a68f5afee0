// Which version of a service a rollback is to restore.

import { isRouted } from '../../common/edge/routed-ports.ts';
import type { Service, Task } from '../../proto/gen/swarm/objects.ts';
import {
  TaskReason,
  UpdateStatus_UpdateState as UpdateState,
} from '../../proto/gen/swarm/types.ts';
import type { ReadTx } from '../store/types.ts';
import { lifetime } from './health/failures.ts';
import { isSameButForAllowLists } from './networks/allow-lists.ts';
import { isDown } from './nodes/nodes.ts';
import { removedReferences } from './references.ts';
import { isUnproven } from './routes/response-check.ts';
import { withReplicas } from './services/autoscale.ts';
import { isDirty } from './services/dirty.ts';
import { reasonOf } from './tasks/reason.ts';
import { isRunnable, isRunning, stateSince } from './tasks/tasks.ts';
import { RECOVERING_MS } from './thresholds.ts';

/** The stored spec, unless its update has paused or has no proven task yet, and the one before serves. */
export function servingVersion(tx: ReadTx, stored: Service): Service {
  const { updateStatus } = stored;
  const runs = (version: Service) =>
    tx.find('task', { serviceId: stored.id }).some((task) => {
      const node = tx.get('node', task.nodeId);
      const isUp = isRunnable(task) && isRunning(task) && !task.canary && !isDown(node);
      return isUp && !isUnproven(task) && !isDirty(version, task, node);
    });
  const isInDoubt =
    updateStatus?.state === UpdateState.PAUSED ||
    (updateStatus?.state === UpdateState.UPDATING && !runs(stored));
  const previous = isInDoubt && intactPrevious(tx, stored);
  return previous && runs(previous) ? previous : stored;
}

/** Like `servingVersion`, but a failed release is passed over also if it has replaced all old tasks. */
export function lastGoodVersion(tx: ReadTx, stored: Service, now: number): Service {
  if (stored.updateStatus?.state !== UpdateState.PAUSED) return servingVersion(tx, stored);
  const ranMs = (task: Task) => (isRunning(task) ? now - stateSince(task) : lifetime(task));
  // A pause may be weeks old, with a release that has worked since.
  const hasWorked = tx
    .find('task', { serviceId: stored.id })
    .some((task) => !isDirty(stored, task, undefined) && ranMs(task) >= RECOVERING_MS);
  const isBad = failedByResponses(tx, stored) || !hasWorked;
  return (isBad && intactPrevious(tx, stored)) || servingVersion(tx, stored);
}

/** The restart of such a task runs unchecked, so that the service is not left without one. */
export function failedByResponses(tx: ReadTx, { updateStatus }: Service): boolean {
  const task = tx.get('task', updateStatus?.failedTaskId ?? '');
  const isPaused = updateStatus?.state === UpdateState.PAUSED;
  return isPaused && task !== undefined && reasonOf(task) === TaskReason.BAD_RESPONSES;
}

function intactPrevious(tx: ReadTx, stored: Service): Service | undefined {
  const { previousSpec: spec, previousSpecVersion: specVersion } = stored;
  if (!spec || stored.isRestart) return undefined;
  // Published ports were released, so another service may have them by now. Routed ones are the task's own.
  const current = stored.spec?.endpoint;
  const isRerouted = current && isRouted(current) && isRouted(spec.endpoint);
  const comparable = isRerouted ? { ...current, routed: spec.endpoint?.routed } : current;
  if (!isSameButForAllowLists(spec.endpoint, comparable) || removedReferences(tx, spec).length > 0)
    return undefined;
  const endpoint =
    isRerouted && stored.endpoint ? { ...stored.endpoint, spec: spec.endpoint } : stored.endpoint;
  return { ...stored, spec, specVersion, endpoint };
}

export function withPrevious(
  service: Service,
  { spec, specVersion }: Service,
  replicas: number,
): Service {
  const previousSpec = spec && withReplicas(spec, replicas);
  return { ...service, previousSpec, previousSpecVersion: specVersion };
}
