import type { Entry, Message } from 'raft-ts';

export interface ApplyThreadEvents {
  apply(entry: Entry): void;
  /** All entries of the message were applied, and its responses may be delivered. */
  done(message: Message): void;
}

const STOPPED = 'the replica has stopped';

/**
 * The apply thread of the core's asynchronous storage writes. The Raft loop drives it by calling
 * `run` with a deadline. Nothing is applied before `begin`, because peers may send entries while
 * the state machine is still loading the initial snapshot.
 */
export class ApplyThread {
  readonly #events: ApplyThreadEvents;
  readonly #now: () => number;
  readonly #queue: Message[] = [];
  readonly #idle: { resolve(): void; reject(error: Error): void }[] = [];
  /** Position in the first message of the queue. */
  #next = 0;
  #begun = false;
  #stopped = false;

  constructor(events: ApplyThreadEvents, now: () => number) {
    this.#events = events;
    this.#now = now;
  }

  push(message: Message): void {
    this.#queue.push(message);
  }

  begin(): void {
    this.#begun = true;
  }

  /**
   * Applies until the queue is empty or `deadline` (by `now`) passes. Returns true when there is no
   * more work to do now. The core is notified of a message in the turn that applies its last entry;
   * until then it does not campaign, because unapplied entries may change the configuration.
   */
  run(deadline: number): boolean {
    if (!this.#begun) return true;
    while (this.#queue.length > 0) {
      const message = this.#queue[0]!;
      const entry = message.entries[this.#next++];
      if (entry) this.#events.apply(entry);
      if (this.#next >= message.entries.length) {
        this.#queue.shift();
        this.#next = 0;
        this.#events.done(message);
      }
      if (this.#queue.length > 0 && this.#now() > deadline) return false;
    }
    for (const waiter of this.#idle.splice(0)) waiter.resolve();
    return true;
  }

  /** Resolves once the thread has begun and its queue is empty; rejects if it stops first. */
  idle(): Promise<void> {
    if (this.#begun && this.#queue.length === 0) return Promise.resolve();
    if (this.#stopped) return Promise.reject(new Error(STOPPED));
    return new Promise((resolve, reject) => this.#idle.push({ resolve, reject }));
  }

  /** Stops applying entries. */
  stop(): void {
    this.#stopped = true;
    for (const waiter of this.#idle.splice(0)) waiter.reject(new Error(STOPPED));
  }
}
