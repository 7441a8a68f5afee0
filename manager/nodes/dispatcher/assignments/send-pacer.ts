import { nextTurn, type YieldTurn } from '../../../../common/async/yield-turn.ts';

/** Signing, encoding and writing a message takes from 0.1 ms to, with all of a node's tasks, 2 ms. */
export const SENDS_PER_TURN = 16;

/**
 * Limits the messages that sessions produce per event loop turn, because one commit can wake all of
 * them. The sessions wait here and not for a turn each, or all other long-running work would queue
 * behind them.
 */
export class SendPacer {
  readonly #yieldTurn: YieldTurn;
  readonly #waiting: (() => void)[] = [];
  #free = SENDS_PER_TURN;

  constructor({ yieldTurn = nextTurn }: { readonly yieldTurn?: YieldTurn | undefined }) {
    this.#yieldTurn = yieldTurn;
  }

  /** Resolves when one more message may be produced, in FIFO order. */
  async admit(): Promise<void> {
    if (this.#free > 0) {
      this.#free--;
      return;
    }
    await new Promise<void>((resolve) => {
      if (this.#waiting.push(resolve) === 1) void this.#drain();
    });
  }

  async #drain(): Promise<void> {
    while (this.#waiting.length > 0) {
      await this.#yieldTurn('dispatcher: send');
      const admitted = this.#waiting.splice(0, SENDS_PER_TURN);
      this.#free = SENDS_PER_TURN - admitted.length;
      for (const resolve of admitted) resolve();
    }
  }
}
