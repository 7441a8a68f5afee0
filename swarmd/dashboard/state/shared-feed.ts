/** Produces values until `signal` aborts. */
type Producer<T> = (publish: (value: T) => void, signal: AbortSignal) => Promise<void>;

/** Runs one producer for any number of subscribers, and only while there are some. */
export class SharedFeed<T> {
  readonly #produce: Producer<T>;
  readonly #subscribers = new Set<Subscriber<T>>();
  #running: AbortController | undefined;
  #latest: T | undefined;

  constructor(produce: Producer<T>) {
    this.#produce = produce;
  }

  /** The last value of the running producer. */
  get latest(): T | undefined {
    return this.#latest;
  }

  /** Returns a function that unsubscribes. */
  subscribe(subscriber: Subscriber<T>): () => void {
    this.#subscribers.add(subscriber);
    if (!this.#running) this.#start();
    return () => {
      if (this.#subscribers.delete(subscriber) && this.#subscribers.size === 0) this.#stop();
    };
  }

  #start(): void {
    this.#running = new AbortController();
    const { signal } = this.#running;
    const publish = (value: T) => {
      if (signal.aborted) return;
      this.#latest = value;
      for (const { onValue } of this.#subscribers) onValue(value);
    };
    this.#produce(publish, signal).catch((error: unknown) => {
      if (signal.aborted) return;
      this.#stop();
      for (const { onError } of this.#subscribers) onError(error);
    });
  }

  #stop(): void {
    this.#running?.abort();
    this.#running = undefined;
    this.#latest = undefined;
  }
}

export interface Subscriber<T> {
  readonly onValue: (value: T) => void;
  readonly onError: (error: unknown) => void;
}
