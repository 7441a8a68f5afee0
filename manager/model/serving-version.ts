// Which version of a service a rollback is to restore.

import type { Service } from '../../proto/gen/swarm/objects.ts';
import { UpdateStatus_UpdateState as UpdateState } from '../../proto/gen/swarm/types.ts';
import { isSameEndpointSpec } from '../store/shared-parts.ts';
import type { ReadTx } from '../store/types.ts';
import { withReplicas } from './autoscale.ts';
import { isDirty } from './dirty.ts';
import { isDown } from './nodes.ts';
import { removedReferences } from './references.ts';
import { isUnproven } from './routes/response-check.ts';
import { isRunnable, isRunning } from './tasks.ts';

/** The stored spec, unless its update has paused or has no proven task yet, and the one before serves. */
export function servingVersion(tx: ReadTx, stored: Service): Service {
  const { previousSpec: spec, previousSpecVersion: specVersion, updateStatus } = stored;
  const runs = (version: Service) =>
    tx.find('task', { serviceId: stored.id }).some((task) => {
      const node = tx.get('node', task.nodeId);
      const isUp = isRunnable(task) && isRunning(task) && !task.canary && !isDown(node);
      return isUp && !isUnproven(task) && !isDirty(version, task, node);
    });
  const isInDoubt =
    updateStatus?.state === UpdateState.PAUSED ||
    (updateStatus?.state === UpdateState.UPDATING && !runs(stored));
  if (!spec || !isInDoubt || stored.isRestart) return stored;
  const previous = { ...stored, spec, specVersion };
  // Its ports were released, so another service may have them by now.
  const isIntact =
    isSameEndpointSpec(spec.endpoint, stored.spec?.endpoint) &&
    removedReferences(tx, spec).length === 0;
  return isIntact && runs(previous) ? previous : stored;
}

export function withPrevious(
  service: Service,
  { spec, specVersion }: Service,
  replicas: number,
): Service {
  const previousSpec = spec && withReplicas(spec, replicas);
  return { ...service, previousSpec, previousSpecVersion: specVersion };
}
