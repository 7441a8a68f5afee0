import { type Clock, sleep } from '../../common/async/clock.ts';
import { errorMessage, isSwarmError } from '../../common/base/errors.ts';
import type { Logger } from '../../common/log/logger.ts';
import type { Membership } from './membership.ts';
import type { NodeState } from './node-state.ts';

const RETRY_MS = 2_000;

export interface StartAttemptsComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly status: NodeState;
  /** Loads the membership from disk again; undefined if it is locked, which `status` then says. */
  readonly reload: (last: Membership) => Promise<Membership | undefined>;
  /** Whether no further attempt can succeed; if so, `status` says why. */
  readonly isFinal: (error: unknown) => boolean;
}

/**
 * Starts the membership that a node already has, and repeats that until it succeeds. A change of the
 * membership must end the attempts first: one still running would bring back what the change removed.
 */
export class StartAttempts {
  readonly #components: StartAttemptsComponents;
  #inProgress: { readonly abort: AbortController; readonly ended: Promise<void> } | undefined;
  #closed = false;

  constructor(components: StartAttemptsComponents) {
    this.#components = components;
  }

  /** `membership` is that of the standing, and not started. For `sessionId`, see its `start`. */
  begin(membership: Membership, sessionId?: string): void {
    if (this.#closed) return;
    const abort = new AbortController();
    this.#inProgress = { abort, ended: this.#run(membership, abort.signal, sessionId) };
  }

  /** Resolves when the present attempt is over; it may have succeeded. */
  async end(): Promise<void> {
    this.#inProgress?.abort.abort();
    await this.#inProgress?.ended;
  }

  /** The daemon ends: makes no further attempt, and does not wait for the present one. */
  close(): void {
    this.#closed = true;
    this.#inProgress?.abort.abort();
  }

  async #run(first: Membership, signal: AbortSignal, sessionId?: string): Promise<void> {
    const { clock, logger, status } = this.#components;
    let wasRemoved = false;
    let membership: Membership | undefined = first;
    while (membership) {
      try {
        await membership.start(sessionId);
        status.set('active');
        return;
      } catch (error) {
        await membership.stop().catch(() => undefined);
        if (signal.aborted || this.#components.isFinal(error)) return;
        const err = errorMessage(error);
        if (err !== status.error) logger.error({ err }, 'the node could not start');
        // A manager that was removed has dropped its log: the next attempt joins again.
        const isRemoved: boolean = !wasRemoved && isSwarmError(error, 'SWM_NOT_MANAGER');
        wasRemoved ||= isRemoved;
        if (!isRemoved) status.set('error', err);
      }
      await sleep(clock, RETRY_MS, signal).catch(() => undefined);
      membership = await this.#reloaded(membership, signal);
    }
  }

  async #reloaded(last: Membership, signal: AbortSignal): Promise<Membership | undefined> {
    const { clock, logger, status, reload, isFinal } = this.#components;
    while (!signal.aborted) {
      try {
        status.membership = await reload(last);
        return status.membership;
      } catch (error) {
        if (isFinal(error)) return undefined;
        logger.error({ err: errorMessage(error) }, 'cannot read the swarm membership files');
        status.set('error', errorMessage(error));
      }
      await sleep(clock, RETRY_MS, signal).catch(() => undefined);
    }
    return undefined;
  }
}
