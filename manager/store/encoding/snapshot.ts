import protobuf from 'protobufjs/minimal.js';
import { type Pacing, TimeSlices } from '../../../common/async/time-slices.ts';
import { AuditRing } from '../audit-ring.ts';
import { type AnyObject, kinds } from '../kinds.ts';
import { Requests } from '../requests.ts';
import { newTables, type Tables, tableOf } from '../table.ts';
import type { CommittedRecord, Kind, ObjectTypes } from '../types.ts';
import {
  decodeAuditEntries,
  decodeObjects,
  decodeRequests,
  encodeAuditEntries,
  encodeObjects,
  encodeRequests,
} from './codec.ts';
import { SharedParts } from './shared-parts.ts';

/** Objects in one chunk; at 2 KiB an object this is 128 KiB. */
const CHUNK = { objects: 64, bytes: 512 * 1024 };

/** All that is replicated. */
export interface StoreState {
  readonly tables: Tables;
  readonly requests: Requests;
  readonly audit: AuditRing;
}

/**
 * The state as of this call: since objects are immutable, a copy of the references is a copy of the
 * state. Each piece is one length-delimited `StoreSnapshotChunk`.
 */
export function writeSnapshot(
  { tables, requests, audit }: StoreState,
  pacing: Pacing,
): AsyncIterable<Uint8Array> {
  const captured = kinds.map((kind) => [kind, [...tables[kind].values()]] as const);
  return encodeChunks(encodeRequests(requests.all()), captured, audit.after(0), pacing);
}

/** A new state from the bytes of a snapshot, however they are cut. */
export async function readSnapshot(
  pieces: AsyncIterable<Uint8Array>,
  pacing: Pacing,
  shared: SharedParts = new SharedParts(),
): Promise<StoreState> {
  const tables = newTables();
  const requests = new Requests();
  const audit = new AuditRing();
  const slices = new TimeSlices(pacing, 'store: decode a snapshot');
  for await (const chunk of delimited(pieces)) {
    for (const [kind, object] of decodeObjects(chunk, shared)) {
      tableOf(tables, kind).set(object as ObjectTypes[typeof kind]);
    }
    for (const request of decodeRequests(chunk)) requests.add(request);
    for (const { index, record } of decodeAuditEntries(chunk)) if (record) audit.add(index, record);
    if (slices.isUsedUp) await slices.next();
  }
  return { tables, requests, audit };
}

async function* encodeChunks(
  requests: Uint8Array,
  captured: readonly (readonly [Kind, readonly AnyObject[]])[],
  audit: readonly CommittedRecord[],
  pacing: Pacing,
): AsyncGenerator<Uint8Array> {
  const slices = new TimeSlices(pacing, 'store: encode a snapshot');
  if (requests.length > 0) yield framed(requests);
  for (const [kind, objects] of captured) {
    for (const chunk of encodeObjects(kind, objects, CHUNK)) {
      yield framed(chunk);
      if (slices.isUsedUp) await slices.next();
    }
  }
  for (let at = 0; at < audit.length; at += CHUNK.objects) {
    yield framed(encodeAuditEntries(audit.slice(at, at + CHUNK.objects)));
    if (slices.isUsedUp) await slices.next();
  }
}

function framed(chunk: Uint8Array): Uint8Array {
  return protobuf.Writer.create().bytes(chunk).finish();
}

/** The length-delimited messages in a stream of bytes. */
async function* delimited(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let rest = Buffer.alloc(0);
  for await (const piece of pieces) {
    rest = rest.length > 0 ? Buffer.concat([rest, piece]) : Buffer.from(piece);
    let at = 0;
    for (let next = frame(rest, at); next; next = frame(rest, at)) {
      yield rest.subarray(next.start, next.end);
      at = next.end;
    }
    rest = rest.subarray(at);
  }
  if (rest.length > 0)
    throw new Error(`snapshot ends inside a chunk, ${rest.length} bytes left over`);
}

/** Where the message at `at` lies, or undefined while a part of it is missing. */
function frame(bytes: Buffer, at: number): { start: number; end: number } | undefined {
  let length = 0;
  for (let i = 0; at + i < bytes.length; i += 1) {
    const byte = bytes[at + i] as number;
    length += (byte & 0x7f) * 2 ** (7 * i);
    if (byte < 0x80) {
      const start = at + i + 1;
      return start + length <= bytes.length ? { start, end: start + length } : undefined;
    }
  }
  return undefined;
}
