import { closeSync, fstatSync, openSync, read } from 'node:fs';
import { promisify } from 'node:util';
import { unlessAborted } from '../../../common/async/abort.ts';
import { errorCode } from '../../../common/base/system-errors.ts';
import type { LogFile } from './log-file.ts';
import { decodeRecordAt, formatNanos, type LogLine, recordStarts } from './log-format.ts';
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
  /** `tail` counts back from `until`. Docker's container logs count from the end. */
  readonly tailsUntil?: boolean;
  /** Resolves with the offsets of the wanted records in a block. Only those are decoded, and counted by `tail`. */
  readonly filter?: ((records: Buffer) => Promise<number[]>) | undefined;
  /** Called whenever `follow` waits for new lines. */
  readonly onCaughtUp?: () => void;
}

const CHUNK_BYTES = 64 * 1024;
/** Longer data without a line feed is damage, such as the zeros that a power cut leaves. */
const RECORD_BYTES_MAX = 4 * 1024 * 1024;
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
  const { since, until } = rangeOf(options);
  let place = await startOf(log, options);
  while (place) {
    try {
      for await (const records of blocksFrom(place, writer, options)) {
        const last = lastTime(records) ?? since;
        const starts = last < since ? [] : await wantedIn(records, options);
        yield starts
          .flatMap((start) => decodeRecordAt(records, start) ?? [])
          .filter(({ stream, time }) => options[stream] && time >= since && time <= until);
        if (last > until) return;
      }
    } finally {
      closeSync(place.fd);
    }
    if (options.signal?.aborted) return;
    place = await log.from(place.generation + 1);
  }
}

/** As time stamps, which sort as text. */
function rangeOf({ since, until }: LogOptions): { since: string; until: string } {
  return {
    since: since === undefined ? '' : formatNanos(since),
    until: until === undefined ? '~' : formatNanos(until),
  };
}

async function wantedIn(records: Buffer, { filter }: LogOptions): Promise<number[]> {
  return filter && records.length > 0 ? filter(records) : recordStarts(records);
}

function lastTime(records: Buffer): string | undefined {
  if (records.length < 2) return undefined;
  return decodeRecordAt(records, records.lastIndexOf(LINE_FEED, records.length - 2) + 1)?.time;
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
  const until = options.tailsUntil ? rangeOf(options).until : '~';
  return ({ stream, time }) =>
    options[stream] && time <= until && --missing === 0 ? 'before' : undefined;
}

async function startOf(log: Log, options: LogOptions): Promise<Place | undefined> {
  const test = startTest(options);
  for (let generation = log.current(); test && generation >= log.oldest(); generation--) {
    const fd = await log.open(generation);
    if (fd === undefined) break;
    let offset: number | undefined;
    try {
      offset = await searchBackwards(
        fd,
        test,
        options.tail === 0 ? { ...options, filter: undefined } : options,
      );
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
async function searchBackwards(
  fd: number,
  test: StartTest,
  options: LogOptions,
): Promise<number | undefined> {
  const { since } = rangeOf(options);
  let carry: Buffer = Buffer.alloc(0);
  for (let { size: end } = fstatSync(fd); end > 0; end -= CHUNK_BYTES) {
    const start = Math.max(0, end - CHUNK_BYTES);
    const chunk = Buffer.alloc(end - start);
    await readAt(fd, chunk, 0, chunk.length, start);
    const text = Buffer.concat([chunk, carry]);
    const first = start > 0 ? text.indexOf(LINE_FEED) + 1 : 0;
    // Bytes behind the last line feed belong to a record that is still being written.
    const records = text.subarray(first, text.lastIndexOf(LINE_FEED) + 1);
    if ((lastTime(records) ?? since) < since) return start + first + records.length;
    for (const at of (await wantedIn(records, options)).reverse()) {
      const line = decodeRecordAt(records, at);
      const where = line && test(line);
      if (where)
        return start + first + (where === 'before' ? at : records.indexOf(LINE_FEED, at) + 1);
    }
    carry = first > RECORD_BYTES_MAX ? Buffer.of(LINE_FEED) : text.subarray(0, first);
  }
  return undefined;
}

/** The whole records of each read, up to the end of a file that is no longer written. */
async function* blocksFrom(
  { fd, generation, offset }: Place,
  writer: LogFile | undefined,
  options: LogOptions,
): AsyncGenerator<Buffer> {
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
      options.onCaughtUp?.();
      if (options.signal) await unlessAborted(changed, options.signal).catch(() => undefined);
      else await changed;
      continue;
    }
    at += bytesRead;
    const text = Buffer.concat([rest, chunk.subarray(0, bytesRead)]);
    const end = text.lastIndexOf(LINE_FEED) + 1;
    rest = text.subarray(text.length - end > RECORD_BYTES_MAX ? text.length : end);
    yield text.subarray(0, end);
  }
}
