import { failedPrecondition } from '../../../common/base/errors.ts';
import type { Empty, ServiceActionRequest } from '../../../proto/gen/swarm/control.ts';
import { type ControlContext, requireObject, writeOnce } from '../../admission/write.ts';
import { activeCanary } from '../../model/services/canary.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { promoted } from './transitions.ts';

/** Accepts the new version at any step. Throws SWM_FAILED_PRECONDITION without an active canary. */
export async function promoteService(
  context: ControlContext,
  { serviceId }: ServiceActionRequest,
): Promise<Empty> {
  await writeOnce(context, (tx) => {
    const service = requireObject(tx, 'service', serviceId);
    const name = nameOf(service.spec);
    if (!activeCanary(service)) {
      throw failedPrecondition(
        `service ${name} has no canary in progress`,
        `"swarmctl service inspect --pretty ${name}" shows its latest update.`,
      );
    }
    tx.update('service', promoted(tx, service, 'canary promoted on request', context.clock.now()));
    return serviceId;
  });
  return {};
}
