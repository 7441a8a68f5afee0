import type {
  ServerUnaryCall,
  sendUnaryData,
  UntypedHandleCall,
  UntypedServiceImplementation,
} from '@grpc/grpc-js';
import type { Clock } from '../../common/async/clock.ts';
import { isSwarmError } from '../../common/base/errors.ts';
import { fromServiceError, neverConnected } from '../../common/system/grpc/errors.ts';

export interface RetryingServiceComponents {
  readonly clock: Clock;
  /** Waits for a leader. Rejects when the wait times out. */
  readonly ready: () => Promise<void>;
}

const RETRY_TIMEOUT_MS = 15_000;
const PAUSE_MS = 100;

type Call = ServerUnaryCall<unknown, unknown>;
type Callback = sendUnaryData<unknown>;

/**
 * Wraps a service of unary, user-facing calls so that they wait for the next leader. A call that no
 * leader accepted is retried; one that an old leader may have applied is not.
 */
export function retryingService<S extends UntypedServiceImplementation>(
  { clock, ready }: RetryingServiceComponents,
  service: S,
): S {
  const retrying = (handler: UntypedHandleCall) => (call: Call, callback: Callback) => {
    const handle = handler as (call: Call, callback: Callback) => void;
    const end = clock.monotonic() + RETRY_TIMEOUT_MS;
    const answer: Callback = (error, ...rest) => {
      const isAnswered = !error || !neverTaken(error) || clock.monotonic() >= end;
      if (isAnswered || call.cancelled) callback(error, ...rest);
      else clock.setTimer(PAUSE_MS, () => void attempt());
    };
    // Without a leader, the handler reports the error.
    const attempt = async () => {
      await ready().catch(() => undefined);
      // Skip a cancelled call: its caller would never learn of the effect.
      if (!call.cancelled) handle(call, answer);
    };
    handle(call, answer);
  };
  const methods = Object.entries(service).map(([name, handler]) => [name, retrying(handler)]);
  return Object.fromEntries(methods) as S;
}

function neverTaken(failure: unknown): boolean {
  const error = fromServiceError(failure);
  return isSwarmError(error, 'SWM_NO_LEADER', 'SWM_NOT_LEADER') || neverConnected(error);
}
