import type { Clock, Timer } from '../../../common/async/clock.ts';

/**
 * Lets concurrent operations continue in the same event loop turn, although their work ends one by one.
 * What follows then shares its wake-ups and disk syncs. An operation that is alone is not delayed.
 */
export class Cohort {
  readonly #clock: Clock;
  readonly #init: { readonly sizeMax: number; readonly waitMaxMs: number };
  readonly #waiting: (() => void)[] = [];
  #working = 0;
  #timer: Timer | undefined;

  constructor(components: { clock: Clock }, init: { sizeMax: number; waitMaxMs: number }) {
    this.#clock = components.clock;
    this.#init = init;
  }

  /** Settles as `work` does, once the others' work has ended too or a limit is reached. */
  async join<T>(work: Promise<T>): Promise<T> {
    this.#working++;
    try {
      return await work;
    } finally {
      this.#working--;
      await new Promise<void>((resolve) => {
        const { sizeMax, waitMaxMs } = this.#init;
        if (this.#waiting.push(resolve) >= sizeMax || this.#working === 0) this.#release();
        else this.#timer ??= this.#clock.setTimer(waitMaxMs, () => this.#release());
      });
    }
  }

  #release(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const resolve of this.#waiting.splice(0)) resolve();
  }
}
