import { closeSync, fstatSync, openSync, read } from 'node:fs';
import { promisify } from 'node:util';
import { unlessAborted } from '../../../common/async/abort.ts';
import { errorCode } from '../../../common/system-errors.ts';
import type { LogFile } from './log-file.ts';
import { decodeRecord, formatNanos, type LogLine } from './log-format.ts';
import { decompressed, isCompressed, type LogPaths, logFiles } from './log-rotation.ts';

export interface LogOptions {
  readonly stdout: boolean;
  readonly stderr: boolean;
  readonly follow: boolean;
  /** Lines from the end; undefined is all. */
  readonly tail?: number;
  /** Milliseconds since the epoch. */
  readonly since?: number;
  readonly until?: number;
  /** In a spool: start behind the line with this sequence number. */
  readonly after?: number;
  readonly signal?: AbortSignal;
}

const CHUNK_BYTES = 64 * 1024;
const LINE_FEED = 0x0a;

const readAt = promisify(read);

/**
 * Reads a container's log files, oldest first. `writer` is the open log of a running container:
 * then what is being written is waited for, and `follow` goes on until it is closed.
 */
export async function* readLog(
  paths: LogPaths,
  writer: LogFile | undefined,
  options: LogOptions,
): AsyncGenerator<LogLine> {
  for await (const lines of readLogBatches(paths, writer, options)) {
    for (const line of lines) yield line;
  }
}

/** `readLog`, with the lines of each read together. */
export async function* readLogBatches(
  paths: LogPaths,
  writer: LogFile | undefined,
  options: LogOptions,
): AsyncGenerator<LogLine[]> {
  await writer?.drained();
  const log = new Log(paths, writer);
  const since = options.since === undefined ? '' : formatNanos(options.since);
  const until = options.until === undefined ? '~' : formatNanos(options.until);
  let place = await startOf(log, options);
  while (place) {
    try {
      for await (const all of linesFrom(place, writer, options)) {
        const lines = all.filter((line) => options[line.stream] && line.time >= since);
        const end = lines.findIndex((line) => line.time > until);
        yield end < 0 ? lines : lines.slice(0, end);
        if (end >= 0) return;
      }
    } finally {
      closeSync(place.fd);
    }
    if (options.signal?.aborted) return;
    place = await log.from(place.generation + 1);
  }
}

/** A file of the log, opened: whatever rotation does to its name, this is still it. */
interface Place {
  readonly fd: number;
  readonly offset: number;
  /** 0 is the writer's first file; those before it are negative. */
  readonly generation: number;
}

/** Sees lines from the newest backwards, and tells where reading starts once it knows. */
type StartTest = (line: LogLine) => 'before' | 'behind' | undefined;

function startTest(options: LogOptions): StartTest | undefined {
  const { after, tail } = options;
  if (after !== undefined) return ({ sequence = 0 }) => (sequence <= after ? 'behind' : undefined);
  if (tail === undefined) return undefined;
  if (tail === 0) return () => 'behind';
  let missing = tail;
  return ({ stream }) => (options[stream] && --missing === 0 ? 'before' : undefined);
}

async function startOf(log: Log, options: LogOptions): Promise<Place | undefined> {
  const test = startTest(options);
  for (let generation = log.current(); test && generation >= log.oldest(); generation--) {
    const fd = await log.open(generation);
    if (fd === undefined) break;
    let offset: number | undefined;
    try {
      offset = await searchBackwards(fd, test);
    } finally {
      if (offset === undefined) closeSync(fd);
    }
    if (offset !== undefined) return { fd, offset, generation };
  }
  return log.from(log.oldest());
}

/** The files of one log by generation. */
class Log {
  readonly #paths: LogPaths;
  readonly #writer: LogFile | undefined;

  constructor(paths: LogPaths, writer: LogFile | undefined) {
    this.#paths = paths;
    this.#writer = writer;
  }

  current(): number {
    return this.#writer?.generation ?? 0;
  }

  oldest(): number {
    return this.current() - Math.max(0, logFiles(this.#paths).length - 1);
  }

  /** The name is looked up and opened in one step, with no rotation between. */
  async open(generation: number): Promise<number | undefined> {
    const name = logFiles(this.#paths)[this.current() - generation];
    if (name === undefined) return undefined;
    try {
      const fd = openSync(name, 'r');
      return isCompressed(name) ? await decompressed(fd, name) : fd;
    } catch (error) {
      if (errorCode(error) === 'ENOENT') return undefined;
      throw error;
    }
  }

  /** The start of that generation or, if rotation has removed it, of the oldest one left. */
  async from(wanted: number): Promise<Place | undefined> {
    const first = Math.max(wanted, this.oldest());
    for (let generation = first; generation <= this.current(); generation++) {
      const fd = await this.open(generation);
      if (fd !== undefined) return { fd, offset: 0, generation };
    }
    return undefined;
  }
}

/** The offset at which `test` starts the reading, if that is in this file. */
async function searchBackwards(fd: number, test: StartTest): Promise<number | undefined> {
  let carry: Buffer = Buffer.alloc(0);
  for (let { size: end } = fstatSync(fd); end > 0; end -= CHUNK_BYTES) {
    const start = Math.max(0, end - CHUNK_BYTES);
    const chunk = Buffer.alloc(end - start);
    await readAt(fd, chunk, 0, chunk.length, start);
    const text = Buffer.concat([chunk, carry]);
    // Bytes behind the last line feed belong to a record that is still being written.
    let lineEnd = text.lastIndexOf(LINE_FEED) + 1;
    while (lineEnd > 0) {
      const lineStart = lineEnd < 2 ? 0 : text.lastIndexOf(LINE_FEED, lineEnd - 2) + 1;
      if (lineStart === 0 && start > 0) break;
      const line = decodeRecord(text.subarray(lineStart, lineEnd - 1));
      const where = line && test(line);
      if (where) return start + (where === 'before' ? lineStart : lineEnd);
      lineEnd = lineStart;
    }
    carry = text.subarray(0, lineEnd);
  }
  return undefined;
}

/** The lines of each read, up to the end of a file that is no longer written. */
async function* linesFrom(
  { fd, generation, offset }: Place,
  writer: LogFile | undefined,
  options: LogOptions,
): AsyncGenerator<LogLine[]> {
  let at = offset;
  let rest: Buffer = Buffer.alloc(0);
  const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
  for (;;) {
    // Asked before the read: what is written after it is seen as a change.
    const live = options.follow && writer && !writer.closed && writer.generation === generation;
    const changed = live ? writer.changed() : undefined;
    const { bytesRead } = await readAt(fd, chunk, 0, CHUNK_BYTES, at);
    if (bytesRead === 0) {
      if (!changed || options.signal?.aborted) return;
      if (options.signal) await unlessAborted(changed, options.signal).catch(() => undefined);
      else await changed;
      continue;
    }
    at += bytesRead;
    const text = Buffer.concat([rest, chunk.subarray(0, bytesRead)]);
    const lines: LogLine[] = [];
    let start = 0;
    for (let end = text.indexOf(LINE_FEED); end >= 0; end = text.indexOf(LINE_FEED, start)) {
      const line = decodeRecord(text.subarray(start, end));
      if (line) lines.push(line);
      start = end + 1;
    }
    rest = text.subarray(start);
    yield lines;
  }
}
