import { waitFor } from '../../common/async/abort.ts';

interface Waiter {
  readonly index: number;
  readonly resolve: () => void;
}

/** The index of the last applied entry, and those who wait for one. */
export class AppliedIndex {
  #index = 0;
  readonly #waiters = new Set<Waiter>();

  get index(): number {
    return this.#index;
  }

  advance(index: number): void {
    this.#index = index;
    for (const waiter of this.#waiters) if (waiter.index <= index) waiter.resolve();
  }

  wait(index: number, signal?: AbortSignal): Promise<void> {
    if (signal?.aborted) return Promise.reject(signal.reason);
    if (index <= this.#index) return Promise.resolve();
    return waitFor(signal, (resolve) => {
      const waiter = { index, resolve };
      this.#waiters.add(waiter);
      return () => this.#waiters.delete(waiter);
    });
  }
}
