import type { Socket } from 'node:net';

/**
 * A process's stdin. Clients attach before they start the container, so the gate exists before the
 * process and holds input until then.
 */
export class StdinGate {
  #socket: Socket | undefined;
  #waiting: (() => void)[] = [];
  #closed = false;
  #onEnd: (() => void) | undefined;

  /** Connects the started process; `onEnd` signals EOF to its shim. */
  connect(socket: Socket | undefined, onEnd: () => void): void {
    this.#socket = socket;
    this.#onEnd = onEnd;
    for (const action of this.#waiting.splice(0)) action();
  }

  /** Calls `done` once the bytes are written. Input for an exited process is dropped. */
  write(chunk: Buffer, done: () => void): void {
    this.#whenOpen(() => {
      if (!this.#socket || this.#socket.destroyed) return done();
      this.#socket.write(chunk, () => done());
    });
  }

  /** Sends EOF after all pending input. */
  end(): void {
    this.#whenOpen(() => {
      if (!this.#socket || this.#socket.destroyed) return;
      const socket = this.#socket;
      this.#socket = undefined;
      // Not `end`, which would repeatedly try to shut down the FIFO as a socket.
      socket.write(Buffer.alloc(0), () => {
        socket.destroy();
        this.#onEnd?.();
      });
    });
  }

  /** Called when the process has exited. */
  close(): void {
    this.#closed = true;
    this.#socket = undefined;
    for (const action of this.#waiting.splice(0)) action();
  }

  #whenOpen(action: () => void): void {
    if (this.#closed || this.#onEnd) action();
    else this.#waiting.push(action);
  }
}
