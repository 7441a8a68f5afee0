import { onAbort, unlessAborted } from '../../common/async/abort.ts';
import type { Clock } from '../../common/async/clock.ts';
import { retry } from '../../common/async/retry.ts';
import { failedPrecondition, isSwarmError, SwarmError } from '../../common/base/errors.ts';
import { VOLUME_MOVE_LIMITS } from '../../common/limits/volume-move.ts';
import { nodeName } from '../model/nodes/node-name.ts';
import type { ReadTx } from '../store/types.ts';

const RETRY_MS = 1_000;
const STALL_MS = VOLUME_MOVE_LIMITS.stall.max * 1_000;

export function isRetryable(error: unknown): boolean {
  return isSwarmError(error, 'SWM_UNAVAILABLE', 'SWM_TIMEOUT');
}

export interface CallOptions {
  readonly signal: AbortSignal;
  readonly attempts?: number;
  readonly retriesOn?: (error: unknown) => boolean;
}

/**
 * Makes a call to the nodes, and repeats it while they are unreachable. It is aborted with SWM_TIMEOUT
 * when `call` has not reported progress for the stall timeout, counted across attempts.
 */
export async function callNodes<T>(
  clock: Clock,
  { signal, attempts = VOLUME_MOVE_LIMITS.attempts.max, retriesOn = isRetryable }: CallOptions,
  call: (signal: AbortSignal, progressed: () => void) => Promise<T>,
): Promise<T> {
  const end = new AbortController();
  const unlink = onAbort(signal, () => end.abort(signal.reason));
  let progressAt = clock.monotonic();
  const progressed = () => {
    progressAt = clock.monotonic();
  };
  const watch = () => {
    const remaining = progressAt + STALL_MS - clock.monotonic();
    if (remaining > 0) timer = clock.setTimer(remaining, watch);
    else end.abort(new SwarmError('SWM_TIMEOUT', `no progress for ${STALL_MS / 1_000} s`));
  };
  let timer = clock.setTimer(STALL_MS, watch);
  try {
    const policy = { delayMs: RETRY_MS, attempts, isRetryable: retriesOn, signal: end.signal };
    end.signal.throwIfAborted();
    return await retry(clock, policy, () =>
      unlessAborted(call(end.signal, progressed), end.signal),
    );
  } finally {
    timer.cancel();
    unlink();
  }
}

/** Managers reach nodes through the cluster API. */
export function requirePort<T>(port: T | undefined): T {
  if (port) return port;
  throw failedPrecondition('the leader cannot reach other nodes: its cluster-api is disabled');
}

export function nodeDown(tx: ReadTx, nodeId: string, hint?: string): SwarmError {
  return failedPrecondition(`node ${nodeName(tx, nodeId)} is down`, hint);
}
