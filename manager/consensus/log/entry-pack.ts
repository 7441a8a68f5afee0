import type { Entry, EntryType } from 'raft-ts';

/**
 * Consecutive entries in one value. One LevelDB value per append is three to seven times faster than
 * one per entry.
 *
 *   header  version:1  first index:8  term before it:8  count:4
 *   entry   term:8  type:1  size:4  data
 *
 * `prevTerm` is the term of the entry before the first. An index and a term name one entry of a log
 * (the Log Matching Property, Raft 5.3), so a reader that checks `prevTerm` against what it read
 * before cannot join two values that never were neighbours.
 */
export interface EntryPack {
  readonly prevTerm: number;
  readonly entries: readonly Entry[];
}

const VERSION = 1;
const HEADER_SIZE = 21;
const ENTRY_HEADER_SIZE = 13;

export function encodePack(pack: EntryPack): Buffer {
  const { entries } = pack;
  const size = entries.reduce((sum, e) => sum + ENTRY_HEADER_SIZE + (e.data?.length ?? 0), 0);
  const out = Buffer.allocUnsafe(HEADER_SIZE + size);
  out[0] = VERSION;
  writeU64(out, entries[0]!.index, 1);
  writeU64(out, pack.prevTerm, 9);
  out.writeUInt32BE(entries.length, 17);
  let at = HEADER_SIZE;
  for (const entry of entries) {
    writeU64(out, entry.term, at);
    out[at + 8] = entry.type;
    out.writeUInt32BE(entry.data?.length ?? 0, at + 9);
    at += ENTRY_HEADER_SIZE;
    if (entry.data) {
      out.set(entry.data, at);
      at += entry.data.length;
    }
  }
  return out;
}

/** The data of the entries are views of `bytes`. Throws a RangeError when it is not a pack. */
export function decodePack(bytes: Buffer): EntryPack {
  if (bytes[0] !== VERSION) throw new RangeError(`Unknown pack version ${bytes[0]}.`);
  const first = readU64(bytes, 1);
  const count = bytes.readUInt32BE(17);
  const entries: Entry[] = [];
  let at = HEADER_SIZE;
  for (let i = 0; i < count; i++) {
    const size = bytes.readUInt32BE(at + 9);
    const start = at + ENTRY_HEADER_SIZE;
    if (start + size > bytes.length) throw new RangeError(`Entry ${first + i} is truncated.`);
    const head = {
      term: readU64(bytes, at),
      index: first + i,
      type: bytes[at + 8] as EntryType,
    };
    entries.push(size === 0 ? head : { ...head, data: bytes.subarray(start, start + size) });
    at = start + size;
  }
  if (count === 0 || at !== bytes.length) throw new RangeError('The pack has an invalid size.');
  return { prevTerm: readU64(bytes, 9), entries };
}

function writeU64(out: Buffer, value: number, at: number): void {
  out.writeUInt32BE(Math.floor(value / 2 ** 32), at);
  out.writeUInt32BE(value % 2 ** 32, at + 4);
}

function readU64(bytes: Buffer, at: number): number {
  return bytes.readUInt32BE(at) * 2 ** 32 + bytes.readUInt32BE(at + 4);
}
