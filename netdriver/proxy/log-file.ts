import { closeSync, fstatSync, openSync, rmSync, statSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { type Clock, sleep } from '../../common/async/clock.ts';
import { ROUTE_LIMITS } from '../../common/limits/routes.ts';
import { duplicateFrom } from '../kernel/sockets/shared-sockets.ts';
import { syscall } from '../kernel/syscalls.ts';
import { DESCRIPTORS } from './haproxy.ts';

/** FALLOC_FL_KEEP_SIZE and FALLOC_FL_PUNCH_HOLE. */
const PUNCH_HOLE = 1 | 2;
const CHUNK_BYTES = 64 * 1024;
const FOLLOW_POLL_MS = 200;

interface LogQuery<T> {
  readonly tail: number;
  readonly follow: boolean;
  /** Undefined skips the line. */
  readonly parse: (line: string) => T | undefined;
}

/**
 * The access log, which workers write directly. It is a sparse file: trimming frees its beginning,
 * so writers never reopen it, and the offsets of readers stay valid.
 */
export class LogFile {
  readonly #clock: Clock;
  readonly #path: string;
  #fd: number | undefined;
  /** Where `takeNew` goes on. */
  #takenTo: number | undefined;

  constructor(clock: Clock, path: string) {
    this.#clock = clock;
    this.#path = path;
  }

  /** HAProxy clears O_APPEND, so all workers must share this one descriptor's offset. */
  open(): number {
    // Workers whose descriptor was not adopted keep the previous file.
    if (this.#fd === undefined) rmSync(this.#path, { force: true });
    this.#fd ??= openSync(this.#path, 'w', 0o600);
    return this.#fd;
  }

  adopt(pid: number): void {
    this.#fd = duplicateFrom(pid, { fd: DESCRIPTORS.log, inode: statSync(this.#path).ino });
  }

  close(): void {
    if (this.#fd !== undefined) closeSync(this.#fd);
    this.#fd = undefined;
  }

  trim(): void {
    const start = retainedFrom(fstatSync(this.open()).size);
    if (start > 0) syscall('fallocate', this.open(), PUNCH_HOLE, 0, start);
  }

  /** The lines since the previous call, in chunks; at most the last `maxBytes` of them. */
  async *takeNew(maxBytes: number): AsyncIterable<string[]> {
    if (this.#fd === undefined) return;
    const { size } = fstatSync(this.#fd);
    let offset = Math.max(this.#takenTo ?? size, size - maxBytes);
    this.#takenTo = offset;
    if (offset >= size) return;
    const file = await open(this.#path);
    try {
      while (offset < size) {
        const chunk = await readText(file, offset, Math.min(size, offset + CHUNK_BYTES));
        const used = chunk.lastIndexOf('\n') + 1;
        if (used === 0) return;
        offset += used;
        this.#takenTo = offset;
        yield chunk.slice(0, used - 1).split('\n');
      }
    } finally {
      await file.close();
    }
  }

  /** Ends when `signal` aborts or the log is closed. A slow reader skips what was trimmed. */
  async *read<T>({ tail, follow, parse }: LogQuery<T>, signal: AbortSignal): AsyncIterable<T> {
    const file = await open(this.#path);
    try {
      let { size } = await file.stat();
      let offset = await tailOffset(file, size, tail, parse);
      while (!signal.aborted && this.#fd !== undefined) {
        if (follow) ({ size } = await file.stat());
        offset = Math.max(offset, retainedFrom(size));
        const chunk = await readText(file, offset, Math.min(size, offset + CHUNK_BYTES));
        // A full chunk without a newline is a hole.
        const used =
          chunk.lastIndexOf('\n') + 1 || (chunk.length === CHUNK_BYTES ? CHUNK_BYTES : 0);
        offset += used;
        yield* chunk
          .slice(0, used)
          .split('\n')
          .flatMap((line) => parse(line) ?? []);
        if (used > 0) continue;
        if (!follow) return;
        await sleep(this.#clock, FOLLOW_POLL_MS, signal).catch(() => {});
      }
    } finally {
      await file.close();
    }
  }
}

function retainedFrom(size: number): number {
  return Math.max(0, size - ROUTE_LIMITS.accessLog.max);
}

/** Where the last `count` matching lines start. */
async function tailOffset(
  file: FileHandle,
  size: number,
  count: number,
  parse: (line: string) => unknown,
): Promise<number> {
  const first = retainedFrom(size);
  let [end, missing] = [size, count];
  while (missing > 0 && end > first) {
    const start = Math.max(first, end - CHUNK_BYTES);
    // The first line may be partial. It ends the next chunk.
    const lines = (await readText(file, start, end)).split('\n').slice(1);
    if (lines.length === 0) return first;
    for (const line of lines.reverse()) {
      end -= line.length + 1;
      if (parse(line) !== undefined && --missing === 0) break;
    }
  }
  return end;
}

/** One character per byte. */
async function readText(file: FileHandle, start: number, end: number): Promise<string> {
  const { buffer, bytesRead } = await file.read(Buffer.alloc(end - start), 0, end - start, start);
  return buffer.toString('latin1', 0, bytesRead);
}
