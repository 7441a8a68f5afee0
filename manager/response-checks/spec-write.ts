import type { Service } from '../../proto/gen/swarm/objects.ts';
import { UpdateStatus_UpdateState as UpdateState } from '../../proto/gen/swarm/types.ts';
import { logicalNow } from '../canary/transitions.ts';
import { changesTasks } from '../model/dirty.ts';
import {
  judgesResponses,
  newResponseCheck,
  routesWithNewProtocol,
} from '../model/routes/response-check.ts';
import type { ReadTx } from '../store/types.ts';

/** A new protocol replaces no task, so its update must begin with the write, and is only this check. */
export function withProtocolCheck(tx: ReadTx, service: Service, now: number): Service {
  const { updateStatus, stopped, previousSpec, spec } = service;
  if (updateStatus || stopped || routesWithNewProtocol(service).length === 0) return service;
  const protocolCheck = newResponseCheck(service);
  if (!protocolCheck || changesTasks(previousSpec, spec) || !judgesResponses(tx)) return service;
  return {
    ...service,
    updateStatus: {
      state: UpdateState.UPDATING,
      message: 'update in progress',
      startedAt: new Date(now),
      logicalTime: logicalNow(tx, service, now),
      protocolCheck,
    },
  };
}
