import { SwarmError } from '../../common/base/errors.ts';
import type { StoreRequest } from '../../proto/gen/swarm/store.ts';
import type { RequestId } from './types.ts';

/** More than there are managers whose requests of the last seconds could come again. */
const SESSIONS_MAX = 64;

interface Session {
  settled: number;
  /** The objects that requests were about, by number. */
  readonly done: Map<number, string>;
}

/**
 * The requests that were carried out and may be sent again, because their answer may have been lost. They
 * are part of the replicated state, so that a new leader knows what the one before it did (Raft thesis
 * 6.3). A session says with each request which ones it is done with, so that few are kept.
 */
export class Requests {
  /** The one that wrote last is at the end. */
  readonly #sessions = new Map<string, Session>();

  /**
   * The id of the object that an earlier attempt of this request was about; undefined when there was none.
   * Throws SWM_FAILED_PRECONDITION for an attempt that comes after its session has given the request up.
   */
  find({ session, number }: RequestId): string | undefined {
    const known = this.#sessions.get(session);
    if (!known || number >= known.settled) return known?.done.get(number);
    const message = 'this request was already settled and will not be applied';
    throw new SwarmError('SWM_FAILED_PRECONDITION', message);
  }

  add({ session, number, settled, objectId }: StoreRequest): void {
    const known = this.#sessions.get(session) ?? { settled: 0, done: new Map<number, string>() };
    known.settled = Math.max(known.settled, settled);
    known.done.set(number, objectId);
    // Nearly in growing order: what stands behind one that is still open goes a little later.
    for (const each of known.done.keys()) {
      if (each >= known.settled) break;
      known.done.delete(each);
    }
    this.#sessions.delete(session);
    this.#sessions.set(session, known);
    if (this.#sessions.size <= SESSIONS_MAX) return;
    const [oldest] = this.#sessions.keys();
    this.#sessions.delete(oldest as string);
  }

  /** What, added to an empty one in this order, makes the same. */
  all(): StoreRequest[] {
    return [...this.#sessions].flatMap(([session, { settled, done }]) =>
      Array.from(done, ([number, objectId]) => ({ session, number, settled, objectId })),
    );
  }
}
