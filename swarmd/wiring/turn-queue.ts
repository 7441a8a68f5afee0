import type { YieldTurn } from '../../common/async/yield-turn.ts';

export interface TurnQueueInit {
  /** Called with the name of the job that resumes. */
  readonly onTurn?: (what: string) => void;
}

interface Waiting {
  readonly what: string;
  readonly resolve: () => void;
}

/**
 * Shares event loop turns among the long-running jobs of a process: one job resumes per turn, in FIFO
 * order, so the slices of concurrent jobs never add up to one stall.
 */
export class TurnQueue {
  readonly #onTurn: (what: string) => void;
  readonly #waiting: Waiting[] = [];

  constructor(init: TurnQueueInit = {}) {
    this.#onTurn = init.onTurn ?? (() => undefined);
  }

  /** Resolves in an event loop turn reserved for this job. */
  readonly next: YieldTurn = (what = 'unnamed work') =>
    new Promise((resolve) => {
      // A job that yields during its own turn gets a later one: immediates do not run twice in a turn.
      if (this.#waiting.push({ what, resolve }) === 1) setImmediate(this.#grant);
    });

  readonly #grant = (): void => {
    const work = this.#waiting.shift();
    if (this.#waiting.length > 0) setImmediate(this.#grant);
    if (!work) return;
    this.#onTurn(work.what);
    work.resolve();
  };
}
