import type { Clock } from '../../../common/async/clock.ts';
import { deadline } from '../../../common/async/deadline.ts';
import { ControlService } from '../../../proto/gen/swarm/control.ts';
import type { RequestId, Store } from '../../store/types.ts';
import type { ControlApi } from '../operations.ts';
import { controlVia } from '../operations.ts';
import type { LeaderCalls } from './leader-calls.ts';

const APPLY_TIMEOUT_MS = 5_000;

export interface ForwardingControlComponents {
  readonly clock: Clock;
  readonly calls: Pick<LeaderCalls, 'call'>;
  readonly store: Pick<Store, 'appliedIndex' | 'waitApplied'>;
  /** What the operations are attempts of. */
  readonly request?: RequestId | undefined;
}

/**
 * The control operations through the leader. Each resolves when this manager's own store shows what
 * was written, so that a client that reads next from here sees it.
 */
export function forwardingControl(components: ForwardingControlComponents): ControlApi {
  const { calls, request: requestId } = components;
  return controlVia(async (name, request, origin) => {
    const { requestSerialize, responseDeserialize } = ControlService[name];
    const { response, appliedIndex } = await calls.call(name, requestSerialize(request), {
      requestId,
      origin,
    });
    if (components.store.appliedIndex < appliedIndex) await applied(components, appliedIndex);
    return responseDeserialize(response);
  });
}

// The write is done in any case: a store that lags behind for long is no reason to report failure.
async function applied(
  { clock, store }: Pick<ForwardingControlComponents, 'clock' | 'store'>,
  index: number,
): Promise<void> {
  const limit = deadline(clock, APPLY_TIMEOUT_MS);
  try {
    await store.waitApplied(index, limit.signal);
  } catch (error) {
    if (!limit.isOver) throw error;
  } finally {
    limit.cancel();
  }
}
