/** The subscribers of one event. They are called synchronously, in the order of subscription. */
export class Listeners<Args extends unknown[] = []> {
  readonly #listeners = new Set<(...args: Args) => void>();
  readonly #onError: ((error: unknown, ...args: Args) => void) | undefined;

  /** With `onError`, a listener that throws affects neither `emit` nor the other listeners. */
  constructor(onError?: (error: unknown, ...args: Args) => void) {
    this.#onError = onError;
  }

  /** Returns the function that unsubscribes. */
  add(listener: (...args: Args) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Skips listeners that are added or removed during the call. */
  emit(...args: Args): void {
    for (const listener of [...this.#listeners]) {
      try {
        if (this.#listeners.has(listener)) listener(...args);
      } catch (error) {
        if (!this.#onError) throw error;
        this.#onError(error, ...args);
      }
    }
  }
}
