import type { Clock } from '../../../common/async/clock.ts';
import { deadline, endsWithin } from '../../../common/async/deadline.ts';
import { Semaphore } from '../../../common/async/semaphore.ts';
import { SwarmError } from '../../../common/base/errors.ts';
import { REGISTRATION_BACKOFF_MAX_MS } from '../../../common/system/grpc/options.ts';
import type { Session } from './session.ts';

export const CONCURRENT_REGISTRATIONS = 32;
/** Below the agents' registration timeout, whose expiry would cost a new TLS connection. */
export const QUEUE_TIMEOUT_MS = 3_000;
/** From one attempt of a rejected node to its next: the queue, and its longest backoff. */
export const NEXT_ATTEMPT_MS = QUEUE_TIMEOUT_MS + REGISTRATION_BACKOFF_MAX_MS;
/** A node that does not ask for its assignments holds its slot for this long. */
const ASSIGNMENTS_TIMEOUT_MS = 1_000;

/**
 * Admission control for sessions, because all nodes register at once with a new leader. A node holds
 * its slot until it is sent its assignments, so a slow forwarding manager slows the admissions too.
 */
export class RegistrationQueue {
  readonly #clock: Clock;
  readonly #slots = new Semaphore(CONCURRENT_REGISTRATIONS);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs `register` in FIFO order. Throws SWM_RESOURCE_EXHAUSTED if no slot frees up in time. */
  async admit(signal: AbortSignal, register: () => Promise<Session>): Promise<Session> {
    const release = await this.#acquire(signal);
    const registered = register();
    void registered.then((session) => this.#untilAssigned(session)).then(release, release);
    return registered;
  }

  async #acquire(signal: AbortSignal): Promise<() => void> {
    const limit = deadline(this.#clock, QUEUE_TIMEOUT_MS, signal);
    try {
      return await this.#slots.acquire(limit.signal);
    } catch (error) {
      if (!limit.isOver) throw error;
      throw new SwarmError('SWM_RESOURCE_EXHAUSTED', 'the leader is busy registering other nodes');
    } finally {
      limit.cancel();
    }
  }

  #untilAssigned({ assignmentsSent, signal }: Session): Promise<boolean> {
    return endsWithin(this.#clock, ASSIGNMENTS_TIMEOUT_MS, assignmentsSent.wait(signal));
  }
}
