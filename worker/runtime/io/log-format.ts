import { isUtf8 } from 'node:buffer';

/**
 * Log files have one record per line, in one of three formats. Each keeps every byte.
 *
 *     json    {"log":"the line\n","stream":"stdout","time":"2025-11-21T23:44:00.123456789Z"}
 *     CRI     2025-11-21T23:44:00.123456789Z stdout F the line
 *     spool   #42 2025-11-21T23:44:00.123456789Z stdout F the line
 *
 * F marks a line that ended in a line feed, P a partial one. The spool adds a sequence number.
 */
export type RecordEncoder = (time: string, stream: LogStream, data: Buffer) => Buffer;

const HEADER_BYTES = 40;
const OPENING_BRACE = 0x7b;
const NUMBER_SIGN = 0x23;
const TIME_BYTES = 30;
const LINE_FEED = 0x0a;
/** Longer lines are stored in pieces, as Docker does. */
export const LINE_BYTES_MAX = 16 * 1024;

export interface LogLine {
  readonly stream: 'stdout' | 'stderr';
  /** RFC 3339 with nanoseconds, UTC. */
  readonly time: string;
  /** With its line feed, if it had one. */
  readonly data: Buffer;
  /** In a spool: the line's number, from 1. */
  readonly sequence?: number;
}

export type LogStream = LogLine['stream'];

/** A CRI record with its line feed. `data` may itself end in one. */
export function encodeRecord(time: string, stream: LogStream, data: Buffer): Buffer {
  const whole = data.at(-1) === LINE_FEED;
  const header = Buffer.from(`${time} ${stream} ${whole ? 'F' : 'P'} `, 'latin1');
  return Buffer.concat(whole ? [header, data] : [header, data, Buffer.of(LINE_FEED)]);
}

export function encodeSpoolRecord(
  sequence: number,
  time: string,
  stream: LogStream,
  data: Buffer,
): Buffer {
  return encodeRecord(`#${sequence} ${time}`, stream, data);
}

/** Docker's format. JSON cannot hold invalid UTF-8, so such a line also gets `bytes`, in base64. */
export function jsonEncoder(attributes: Readonly<Record<string, string>>): RecordEncoder {
  const attrs = Object.keys(attributes).length > 0 ? `,"attrs":${JSON.stringify(attributes)}` : '';
  return (time, stream, data) => {
    const log = JSON.stringify(data.toString());
    const bytes = isUtf8(data) ? '' : `,"bytes":"${data.toString('base64')}"`;
    return Buffer.from(`{"log":${log},"stream":"${stream}"${attrs},"time":"${time}"${bytes}}\n`);
  };
}

/** Decodes a record of any format, given without its line feed. Undefined for a damaged one. */
export function decodeRecord(record: Buffer): LogLine | undefined {
  if (record[0] === OPENING_BRACE) return decodeJson(record);
  if (record[0] !== NUMBER_SIGN) return decodeCri(record);
  const space = record.indexOf(' ');
  const sequence = Number(record.toString('latin1', 1, space));
  const line = Number.isSafeInteger(sequence) ? decodeCri(record.subarray(space + 1)) : undefined;
  return line && { ...line, sequence };
}

/** The offsets of the records in `records`, which ends in a line feed. */
export function recordStarts(records: Buffer): number[] {
  const starts: number[] = [];
  for (let at = 0; at < records.length; at = records.indexOf(LINE_FEED, at) + 1 || records.length)
    starts.push(at);
  return starts;
}

export function decodeRecordAt(records: Buffer, start: number): LogLine | undefined {
  return decodeRecord(records.subarray(start, records.indexOf(LINE_FEED, start)));
}

function decodeJson(record: Buffer): LogLine | undefined {
  try {
    const { log, stream, time, bytes } = JSON.parse(record.toString());
    if ((stream !== 'stdout' && stream !== 'stderr') || typeof time !== 'string') return undefined;
    return { stream, time, data: bytes ? Buffer.from(bytes, 'base64') : Buffer.from(log) };
  } catch {
    return undefined;
  }
}

function decodeCri(record: Buffer): LogLine | undefined {
  if (record.length < HEADER_BYTES) return undefined;
  const header = record.toString('latin1', 0, HEADER_BYTES);
  const stream = header.slice(TIME_BYTES + 1, TIME_BYTES + 7);
  if (stream !== 'stdout' && stream !== 'stderr') return undefined;
  const data = record.subarray(HEADER_BYTES);
  const whole = header[HEADER_BYTES - 2] === 'F';
  return {
    stream,
    time: header.slice(0, TIME_BYTES),
    data: whole ? Buffer.concat([data, Buffer.of(LINE_FEED)]) : data,
  };
}

/** Cuts one stream into lines, and lines into pieces of at most LINE_BYTES_MAX. */
export class LineSplitter {
  #pending: Buffer = Buffer.alloc(0);

  push(chunk: Buffer): Buffer[] {
    const lines: Buffer[] = [];
    let rest = this.#pending.length > 0 ? Buffer.concat([this.#pending, chunk]) : chunk;
    while (rest.length > 0) {
      const end = rest.indexOf(LINE_FEED) + 1;
      if (end > 0 && end <= LINE_BYTES_MAX + 1) {
        lines.push(rest.subarray(0, end));
        rest = rest.subarray(end);
      } else if (rest.length > LINE_BYTES_MAX) {
        const cut = characterStart(rest, LINE_BYTES_MAX);
        lines.push(rest.subarray(0, cut));
        rest = rest.subarray(cut);
      } else break;
    }
    // A copy, so that the last bytes do not keep the whole chunk in memory.
    this.#pending = Buffer.from(rest);
    return lines;
  }

  /** What is left when the stream ends. */
  end(): Buffer[] {
    const rest = this.#pending;
    this.#pending = Buffer.alloc(0);
    return rest.length > 0 ? [rest] : [];
  }
}

/** Where the UTF-8 character at `index` starts: collectors decode each partial line by itself. */
function characterStart(text: Buffer, index: number): number {
  for (let at = index; at > index - 4; at--) if (((text[at] ?? 0) & 0xc0) !== 0x80) return at;
  return index;
}

/** Time stamps that never repeat: lines within one millisecond are one nanosecond apart. */
export class Stamper {
  readonly #now: () => number;
  #millisecond = 0;
  #nanos = 0;

  constructor(now: () => number) {
    this.#now = now;
  }

  next(): string {
    const now = Math.floor(this.#now());
    if (now === this.#millisecond) this.#nanos = Math.min(this.#nanos + 1, 999_999);
    else {
      this.#millisecond = now;
      this.#nanos = 0;
    }
    return formatNanos(now, this.#nanos);
  }
}

/** RFC 3339 in UTC with nine digits of the second. */
export function formatNanos(milliseconds: number, nanos = 0): string {
  const iso = new Date(milliseconds).toISOString();
  return `${iso.slice(0, -1)}${nanos.toString().padStart(6, '0')}Z`;
}
