import { write, writeSync } from 'node:fs';
import { systemClock } from '../async/clock.ts';
import { Throttle } from '../async/throttle.ts';
import { errorCode } from '../base/system-errors.ts';
import { LOG_LIMITS } from '../limits/log.ts';

const RETRY_MS = 100;
/** During a burst, lines are written this often. */
const WRITE_INTERVAL_MS = 20;
const LINE_FEED = 0x0a;

/**
 * Writes lines to a file descriptor without blocking the event loop. Lines that a full, closed or
 * stalled output does not take are dropped, and counted in a line of their own once it works again.
 */
export class LogOutput {
  readonly #fd: number;
  readonly #droppedLine: (count: number) => string;
  #queue: string[] = [];
  #queuedBytes = 0;
  #dropped = 0;
  #isWriting = false;
  /** A failed write left part of a line. */
  #isMidLine = false;
  readonly #writes = new Throttle(systemClock, WRITE_INTERVAL_MS, () => {
    if (!this.#isWriting) this.#writeQueue();
  });

  constructor(fd: number, droppedLine: (count: number) => string) {
    this.#fd = fd;
    this.#droppedLine = droppedLine;
  }

  write(line: string): void {
    if (this.#queuedBytes >= LOG_LIMITS.backlog.max) {
      this.#dropped += 1;
      return;
    }
    this.#queue.push(line);
    this.#queuedBytes += Buffer.byteLength(line);
    this.#writes.request();
  }

  /** For the exit of the process. One attempt, so that a full disk does not prevent the exit. */
  flushSync(): void {
    try {
      if (this.#queue.length > 0) writeSync(this.#fd, this.#queue.splice(0).join(''));
    } catch {}
  }

  #writeQueue(): void {
    this.#isWriting = this.#queue.length > 0;
    if (!this.#isWriting) return;
    const count = this.#queue.length + this.#dropped;
    if (this.#dropped > 0) this.#queue.push(this.#droppedLine(this.#dropped));
    const bytes = Buffer.from((this.#isMidLine ? '\n' : '') + this.#queue.join(''));
    this.#queue = [];
    this.#queuedBytes = 0;
    this.#dropped = 0;
    this.#send(bytes, count);
  }

  #send(bytes: Buffer, count: number): void {
    write(this.#fd, bytes, (error, written) => {
      if (errorCode(error) === 'EAGAIN') {
        setTimeout(() => this.#send(bytes, count), RETRY_MS);
        return;
      }
      if (error) this.#dropped += count;
      else this.#isMidLine = bytes[written - 1] !== LINE_FEED;
      if (error || written === bytes.length) this.#writeQueue();
      else this.#send(bytes.subarray(written), count);
    });
  }
}
