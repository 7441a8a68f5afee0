// The ways in which a canary ends.

import { CanaryStatus_Phase as Phase } from '../../proto/gen/swarm/canary.ts';
import type { Service } from '../../proto/gen/swarm/objects.ts';
import { UpdateStatus_UpdateState as UpdateState } from '../../proto/gen/swarm/types.ts';
import { activeCanary } from '../model/canary.ts';
import { nextLogicalTime } from '../model/logical-time.ts';
import type { ReadTx } from '../store/types.ts';

/** The orchestrator then clears the marks, and the rolling update replaces the other tasks. */
export function promoted(tx: ReadTx, service: Service, message: string, now: number): Service {
  return {
    ...ended(service, Phase.PROMOTED, message, now),
    updateStatus: {
      state: UpdateState.UPDATING,
      message: 'update in progress',
      startedAt: service.canaryStatus?.startedAt,
      // Restarts that the canary has tolerated must not count against the rolling update.
      logicalTime: logicalNow(tx, service, now),
    },
  };
}

export function ended(service: Service, phase: Phase, message: string, now: number): Service {
  const canary = activeCanary(service);
  const share = phase === Phase.PROMOTED ? 100 : 0;
  return {
    ...service,
    stableEndpoint: undefined,
    canaryStatus: canary
      ? { ...canary, phase, share, message, endedAt: new Date(now) }
      : service.canaryStatus,
  };
}

export function logicalNow(tx: ReadTx, service: Service, now: number): number {
  return nextLogicalTime(service, tx.find('task', { serviceId: service.id }), now);
}
