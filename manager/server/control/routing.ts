import { type Clock, sleep } from '../../../common/async/clock.ts';
import { isSwarmError, type SwarmError } from '../../../common/base/errors.ts';
import type { Random } from '../../../common/base/random.ts';
import { neverConnected } from '../../../common/system/grpc/errors.ts';
import type { RequestId } from '../../store/types.ts';
import type { ControlApi } from '../operations.ts';
import { controlVia } from '../operations.ts';

/** How long an operation is tried again while leadership changes hands, and how often. */
const RETRY_TIMEOUT_MS = 20_000;
const PAUSE_MS = 50;

export interface ControlComponents {
  readonly clock: Clock;
  readonly random: Random;
  /** Waits for a leader. Rejects with SWM_NO_LEADER when there has been none for long. */
  readonly ready: () => Promise<void>;
  /** The operations where they can be carried out now, as attempts of `request`. */
  readonly target: (request: RequestId) => ControlApi;
}

/**
 * The control operations, wherever the leader is. While leadership changes hands, nobody takes
 * them: the old leader is away or hands over, and the new one has not yet applied what was before it.
 * An operation is therefore repeated for a while. Each has a number, by which the new leader knows
 * whether the old one had carried it out.
 */
export function routedControl(components: ControlComponents): ControlApi {
  const { clock, ready, target } = components;
  const ids = new RequestIds(components);
  const attempts = async <T>(operation: () => Promise<T>): Promise<T> => {
    const end = clock.monotonic() + RETRY_TIMEOUT_MS;
    // Who gives up in the end must not say that nothing was done when that is not known.
    let doubt: SwarmError | undefined;
    for (;;) {
      await ready().catch((error) => {
        throw doubt ?? error;
      });
      try {
        return await operation();
      } catch (error) {
        if (!isForNextLeader(error)) throw error;
        if (isSwarmError(error, 'SWM_LEADER_LOST')) doubt ??= error;
        if (clock.monotonic() >= end) throw doubt ?? error;
        await sleep(clock, PAUSE_MS);
      }
    }
  };
  return controlVia(async (name, request, origin) => {
    const id = ids.begin();
    try {
      return await attempts<unknown>(() => target(id)[name](request, origin));
    } finally {
      ids.settle(id);
    }
  });
}

/**
 * Whoever was asked did not lead, or does not lead any more, or there was no connection to it in the first
 * place. Every other error is an answer.
 */
function isForNextLeader(error: unknown): boolean {
  if (isSwarmError(error, 'SWM_NOT_LEADER', 'SWM_LEADER_LOST', 'SWM_NO_LEADER')) return true;
  return neverConnected(error);
}

/**
 * Numbers the requests that this manager's clients make, for as long as the manager runs. An answer may be
 * lost with the leader that gave it; whoever leads next knows the request by its number, and does not do
 * the same twice.
 */
class RequestIds {
  readonly #session: string;
  /** In growing order. */
  readonly #open = new Set<number>();
  #last = 0;

  constructor(components: { readonly random: Random }) {
    this.#session = Buffer.from(components.random.bytes(9)).toString('base64url');
  }

  /** The number that all attempts of one request have. To be settled in the end. */
  begin(): RequestId {
    const number = ++this.#last;
    this.#open.add(number);
    const [settled = number] = this.#open;
    return { session: this.#session, number, settled };
  }

  /** It was answered, or is given up: an attempt that still travels is not to be carried out any more. */
  settle({ number }: RequestId): void {
    this.#open.delete(number);
  }
}
