import { unlessAborted } from './abort.ts';

/** Runs at most `size` actions concurrently; the others wait in FIFO order. */
export class Semaphore {
  readonly #waiting: (() => void)[] = [];
  #free: number;

  constructor(size: number) {
    this.#free = size;
  }

  async run<T>(action: () => Promise<T>): Promise<T> {
    if (this.#free > 0) this.#free--;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      return await action();
    } finally {
      const next = this.#waiting.shift();
      if (next) next();
      else this.#free++;
    }
  }

  /** Like `run`, but `signal` cancels the wait. */
  async runAbortable<T>(signal: AbortSignal, action: () => Promise<T>): Promise<T> {
    const release = await this.acquire(signal);
    try {
      return await action();
    } finally {
      release();
    }
  }

  /** Takes a slot and resolves with the function that frees it. `signal` cancels the wait. */
  async acquire(signal: AbortSignal): Promise<() => void> {
    const turn = new Promise<() => void>((resolve) => {
      void this.run(() => new Promise<void>((release) => resolve(release)));
    });
    try {
      return await unlessAborted(turn, signal);
    } catch (error) {
      void turn.then((release) => release());
      throw error;
    }
  }
}

/** Runs actions one at a time, in FIFO order. An action never starts before `run` has returned. */
export class Mutex extends Semaphore {
  constructor() {
    super(1);
  }

  override run<T>(action: () => Promise<T>): Promise<T> {
    return super.run(() => Promise.resolve().then(action));
  }
}
