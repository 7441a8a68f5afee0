import { closeSync, fstatSync, openSync, write, writeSync } from 'node:fs';
import type { Clock } from '../../../common/async/clock.ts';
import type { LogFileSettings } from '../../../common/docker/logs/log-config.ts';
import { LineSplitter, type LogStream, type RecordEncoder, type Stamper } from './log-format.ts';
import { compressRotated, type LogPaths, rotate } from './log-rotation.ts';

/** Above this the container's output is read no further until the disk has caught up. */
const PENDING_BYTES_MAX = 1024 * 1024;
const SYNC_BYTES_MAX = 16 * 1024;
const SLOW_MS = 2;
const SLOW_FOR_MS = 1000;
/** In non-blocking mode, how long a write may hold up the container's output. */
const STALL_MS = 100;
/** Bounds the rotations that a tiny `max-size` causes. */
const BATCH_BYTES_MIN = 1024;

export interface LogFileInit extends LogFileSettings, LogPaths {
  readonly encode: RecordEncoder;
  /** Lines that non-blocking mode dropped before encoding them. */
  readonly onShed?: (lines: number) => void;
  /** Encoded lines that the disk did not take. */
  readonly onUnwritten?: (lines: number) => void;
}

/**
 * The log of one container. Writes are made one at a time and in order. Files are numbered
 * by generation: the current one is at `path`, generation `g` before it at `path.<current - g>`.
 */
export class LogFile {
  readonly #init: LogFileInit;
  readonly #clock: Clock;
  readonly #stamper: Stamper;
  readonly #splitters = { stdout: new LineSplitter(), stderr: new LineSplitter() };
  readonly #waiting = new Set<() => void>();
  #fd: number;
  #size: number;
  #generation = 0;
  #pending: Buffer[] = [];
  #pendingBytes = 0;
  #writing = false;
  #stalled = false;
  #closed = false;
  #compressing: Promise<void> = Promise.resolve();
  #asyncUntil = Number.NEGATIVE_INFINITY;

  constructor(components: { clock: Clock; stamper: Stamper }, init: LogFileInit) {
    this.#clock = components.clock;
    this.#init = init;
    this.#stamper = components.stamper;
    this.#fd = openSync(init.path, 'a', 0o640);
    this.#size = fstatSync(this.#fd).size;
  }

  get generation(): number {
    return this.#generation;
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** False asks the caller to wait for `writable` before it sends more. */
  append(stream: LogStream, chunk: Buffer): boolean {
    const lines = this.#splitters[stream].push(chunk);
    const { bufferBytes = PENDING_BYTES_MAX, onShed } = this.#init;
    if (this.#stalled && this.#pendingBytes >= bufferBytes) onShed?.(lines.length);
    else this.#enqueue(stream, lines);
    return this.#stalled || this.#pendingBytes < Math.min(bufferBytes, PENDING_BYTES_MAX);
  }

  /** Resolves when the disk has caught up or, in non-blocking mode, has stalled. */
  async writable(): Promise<void> {
    while (this.#writing && !this.#stalled) await this.changed();
  }

  /** Resolves when all that was appended is in the file. */
  async drained(): Promise<void> {
    while (this.#writing) await this.changed();
  }

  /** Stores unfinished lines, closes the file, and lets followers come to their end. */
  async close(): Promise<void> {
    if (this.#closed) return;
    for (const stream of ['stdout', 'stderr'] as const) {
      this.#enqueue(stream, this.#splitters[stream].end());
    }
    await this.drained();
    if (this.#closed) return;
    this.#closed = true;
    closeSync(this.#fd);
    this.#notify();
    // The next writer of this log would rotate the files under the compression.
    await this.#compressing;
  }

  /** Resolves with the next write, rotation or close. */
  changed(): Promise<void> {
    return new Promise((resolve) => this.#waiting.add(resolve));
  }

  #enqueue(stream: LogStream, lines: Buffer[]): void {
    if (this.#closed || lines.length === 0) return;
    for (const line of lines) {
      const record = this.#init.encode(this.#stamper.next(), stream, line);
      this.#pending.push(record);
      this.#pendingBytes += record.length;
    }
    if (!this.#writing) this.#writeNext();
  }

  #writeNext(): void {
    if (this.#pending.length === 0) {
      this.#writing = false;
      this.#notify();
      return;
    }
    if (this.#size >= this.#init.maxBytes) this.#rotate();
    const batch = this.#takeBatch();
    const isSmall = batch.length <= SYNC_BYTES_MAX && this.#pending.length === 0;
    if (isSmall && this.#clock.monotonic() >= this.#asyncUntil) {
      this.#writeNow(batch);
      this.#writeNext();
      return;
    }
    this.#writing = true;
    const stall = this.#init.bufferBytes
      ? this.#clock.setTimer(STALL_MS, () => {
          this.#stalled = true;
          this.#notify();
        })
      : undefined;
    write(this.#fd, batch, 0, batch.length, null, (_error, written) => {
      stall?.cancel();
      this.#stalled = false;
      this.#written(batch, written);
      this.#writeNext();
    });
  }

  /** The pending records that fill the current file. */
  #takeBatch(): Buffer {
    let space = Math.max(this.#init.maxBytes, BATCH_BYTES_MIN) - this.#size;
    // Rotation has failed, and the full file takes everything.
    if (space <= 0) space = Number.POSITIVE_INFINITY;
    let count = 0;
    for (const record of this.#pending) {
      if (space <= 0) break;
      space -= record.length;
      count++;
    }
    return Buffer.concat(this.#pending.splice(0, count));
  }

  /**
   * What was read from the container and is not in the file is lost when the daemon is killed. So
   * small writes, which only copy into the page cache, are done at once, unless the disk is so busy
   * that even those have to wait.
   */
  #writeNow(batch: Buffer): void {
    const begin = this.#clock.monotonic();
    let written = 0;
    try {
      written = writeSync(this.#fd, batch);
    } catch {
      // As below.
    }
    const end = this.#clock.monotonic();
    if (end - begin > SLOW_MS) this.#asyncUntil = end + SLOW_FOR_MS;
    this.#written(batch, written);
  }

  /** A full disk loses lines, never the container. */
  #written(batch: Buffer, written = 0): void {
    this.#pendingBytes -= batch.length;
    this.#size += written;
    if (written < batch.length) {
      this.#init.onUnwritten?.(batch.toString('latin1', written).split('\n').length - 1);
    }
    this.#notify();
  }

  /** Synchronous, so that no reader sees names and generation disagree. */
  #rotate(): void {
    const { path, maxFiles, compress } = this.#init;
    try {
      rotate(this.#init, maxFiles);
      const fd = openSync(path, 'a', 0o640);
      closeSync(this.#fd);
      this.#fd = fd;
      this.#size = 0;
      this.#generation++;
    } catch {
      // The old file goes on, and with the next write this is tried again.
      return;
    }
    if (!compress) return;
    this.#compressing = this.#compressing.then(() => compressRotated(path, () => this.#generation));
  }

  #notify(): void {
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const resolve of waiting) resolve();
  }
}
