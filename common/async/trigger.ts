import { waitFor } from './abort.ts';

/**
 * Wakes up one waiting loop. `fire` calls between two waits are coalesced, and a call before the
 * wait is not lost.
 */
export class Trigger {
  #fired = false;
  #wake: (() => void) | undefined;

  fire(): void {
    this.#fired = true;
    this.#wake?.();
  }

  /** Resolves once fired; rejects with the signal's reason when that is aborted first. */
  wait(signal?: AbortSignal): Promise<void> {
    return waitFor(signal, (resolve) => {
      this.#wake = () => {
        this.#fired = false;
        resolve();
      };
      if (this.#fired) this.#wake();
      return () => {
        this.#wake = undefined;
      };
    });
  }
}
