import { failedPrecondition } from '../../../common/base/errors.ts';
import { CanaryStatus_Phase as CanaryPhase } from '../../../proto/gen/swarm/canary.ts';
import type { Empty, ServiceActionRequest } from '../../../proto/gen/swarm/control.ts';
import { type ControlContext, requireObject, writeOnce } from '../../admission/write.ts';
import { activeCanary } from '../../model/services/canary.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { advanced } from '../releases/apply.ts';
import { ended } from '../releases/canary.ts';

/** Accepts the new version at any step. Throws SWM_FAILED_PRECONDITION without an active canary. */
export async function promoteService(
  context: ControlContext,
  { serviceId }: ServiceActionRequest,
): Promise<Empty> {
  await writeOnce(context, (tx) => {
    const service = requireObject(tx, 'service', serviceId);
    const name = nameOf(service.spec);
    const canary = activeCanary(service);
    if (!canary) {
      throw failedPrecondition(
        `service ${name} has no canary in progress`,
        `"swarmctl service inspect --pretty ${name}" shows its latest update.`,
      );
    }
    const now = context.clock.now();
    const promotion = ended(canary, CanaryPhase.PROMOTED, 'canary promoted on request', now);
    tx.update('service', advanced(tx, service, now, promotion));
    return serviceId;
  });
  return {};
}
