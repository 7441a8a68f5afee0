import type { Clock } from '../../common/async/clock.ts';
import { within } from '../../common/async/deadline.ts';
import { errorMessage, SwarmError } from '../../common/base/errors.ts';
import type { Logger } from '../../common/log/logger.ts';

const TIMEOUT_TEXT =
  'Timeout was reached before node joined. The attempt to join the swarm will continue in the background. Use the "docker info" command to see the current swarm status of your node.';

export interface ChangesComponents {
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Changes of this node's membership: one at a time. */
export class Changes {
  readonly #components: ChangesComponents;
  #inProgress: { readonly ended: Promise<unknown>; readonly abort: AbortController } | undefined;

  constructor(components: ChangesComponents) {
    this.#components = components;
  }

  get isBusy(): boolean {
    return this.#inProgress !== undefined;
  }

  /**
   * Rejects with SWM_UNAVAILABLE while another change is under way. The signal that `change` is
   * given is aborted by `interrupt`.
   */
  async run<T>(change: (signal: AbortSignal) => Promise<T>): Promise<T> {
    if (this.#inProgress) {
      throw new SwarmError('SWM_UNAVAILABLE', 'this node is currently joining or leaving a swarm', {
        hint: 'check `swarmctl info` and retry',
      });
    }
    const abort = new AbortController();
    const ended = change(abort.signal);
    this.#inProgress = { ended, abort };
    try {
      return await ended;
    } finally {
      this.#inProgress = undefined;
    }
  }

  /** As `run`, but rejects with SWM_TIMEOUT after `limitMs`; the change goes on. */
  async runWithin<T>(limitMs: number, change: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const { clock, logger } = this.#components;
    const running = this.run(change);
    const late = () => new SwarmError('SWM_TIMEOUT', TIMEOUT_TEXT);
    try {
      return await within(clock, { ms: limitMs, late }, () => running);
    } finally {
      running.catch((error: unknown) => {
        logger.warn({ err: errorMessage(error) }, 'joining failed');
      });
    }
  }

  /**
   * Aborts the signal of the change under way and waits for its end. Resolves with whether there was
   * a change.
   */
  async interrupt(reason: SwarmError): Promise<boolean> {
    const inProgress = this.#inProgress;
    inProgress?.abort.abort(reason);
    await inProgress?.ended.catch(() => undefined);
    return inProgress !== undefined;
  }
}
