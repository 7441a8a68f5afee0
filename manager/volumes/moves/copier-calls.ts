import { onAbort, unlessAborted } from '../../../common/async/abort.ts';
import { type Clock, sleep } from '../../../common/async/clock.ts';
import { isSwarmError, SwarmError } from '../../../common/errors.ts';
import { VOLUME_MOVE_LIMITS } from '../../../common/limits/volume-move.ts';
import type { VolumeMove } from '../../../proto/gen/swarm/objects.ts';
import { transferId } from '../../model/volumes/moves.ts';
import type { Transfer } from './copier.ts';

const RETRY_MS = 1_000;
const STALL_MS = VOLUME_MOVE_LIMITS.stall.max * 1_000;

export function transfersOf(move: VolumeMove): Transfer[] {
  const { volumes, fromNodeId, toNodeId, epoch, isStamped } = move;
  const common = { fromNodeId, toNodeId, epoch, isStamped };
  return volumes.map((volume) => ({ id: transferId(move, volume), volume, ...common }));
}

export function isRetryable(error: unknown): boolean {
  return isSwarmError(error, 'SWM_UNAVAILABLE', 'SWM_TIMEOUT');
}

export interface CallOptions {
  readonly signal: AbortSignal;
  readonly attempts?: number;
}

/**
 * Makes a call to the nodes, and repeats it while they are unreachable. It is aborted with SWM_TIMEOUT
 * when `call` has not reported progress for the stall timeout, counted across attempts.
 */
export async function callNodes(
  clock: Clock,
  { signal, attempts = VOLUME_MOVE_LIMITS.attempts.max }: CallOptions,
  call: (signal: AbortSignal, progressed: () => void) => Promise<void>,
): Promise<void> {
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
    for (let attempt = 1; ; attempt++) {
      end.signal.throwIfAborted();
      try {
        return await unlessAborted(call(end.signal, progressed), end.signal);
      } catch (error) {
        if (!isRetryable(error) || attempt >= attempts) throw error;
      }
      await sleep(clock, RETRY_MS, end.signal);
    }
  } finally {
    timer.cancel();
    unlink();
  }
}
