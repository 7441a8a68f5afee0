import { constants } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { LogFile } from '../../runtime/io/log-file.ts';
import {
  encodeSpoolRecord,
  type LogLine,
  type RecordEncoder,
} from '../../runtime/io/log-format.ts';
import { type LogOptions, readLog, readLogBatches } from '../../runtime/io/log-reader.ts';
import type { LogPaths } from '../../runtime/io/log-rotation.ts';

const ALL = { stdout: true, stderr: true, follow: false };
/** A fixed width lets each write replace the cursor without truncating its file. */
const CURSOR_DIGITS = 16;

/**
 * The local copy of a log that goes to a collector: numbered lines in rotated files, and a cursor
 * behind the last delivered line. It serves `logs` and is the delivery queue.
 */
export class Spool {
  /** The log of the running container, or of its last run. */
  writer: LogFile | undefined;
  readonly #dir: string;
  #cursor = 0;
  #last = 0;

  private constructor(dir: string) {
    this.#dir = dir;
  }

  static pathsIn(dir: string): LogPaths {
    return { path: join(dir, 'spool.log') };
  }

  static async open(dir: string): Promise<Spool> {
    await mkdir(dir, { recursive: true, mode: 0o700 });
    const spool = new Spool(dir);
    // Without a readable cursor, everything is delivered again.
    const text = await readFile(join(dir, 'cursor'), 'latin1').catch(() => '');
    spool.#cursor = /^\d{16}$/.test(text) ? Number(text) : 0;
    // After a power cut the cursor may be ahead of the log.
    spool.#last = Math.max(spool.#cursor, (await spool.#first({ tail: 1 })) ?? 0);
    return spool;
  }

  get cursor(): number {
    return this.#cursor;
  }

  /** The sequence number of the newest line. */
  get last(): number {
    return this.#last;
  }

  readonly encode: RecordEncoder = (time, stream, data) =>
    encodeSpoolRecord(++this.#last, time, stream, data);

  /** The sequence number of the oldest line that rotation has left. */
  oldest(): Promise<number | undefined> {
    return this.#first({});
  }

  /** Ends when the current writer is closed. */
  follow(after: number, signal: AbortSignal): AsyncGenerator<LogLine[]> {
    const options = { ...ALL, follow: true, after, signal };
    return readLogBatches(Spool.pathsIn(this.#dir), this.writer, options);
  }

  /** A failed write only repeats lines after a restart. */
  async commit(cursor: number): Promise<void> {
    this.#cursor = cursor;
    const text = String(cursor).padStart(CURSOR_DIGITS, '0');
    const flag = constants.O_WRONLY | constants.O_CREAT;
    await writeFile(join(this.#dir, 'cursor'), text, { flag }).catch(() => {});
  }

  async #first(options: Partial<LogOptions>): Promise<number | undefined> {
    const lines = readLog(Spool.pathsIn(this.#dir), this.writer, { ...ALL, ...options });
    for await (const { sequence } of lines) return sequence;
    return undefined;
  }
}
