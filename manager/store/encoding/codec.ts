import protobuf from 'protobufjs/minimal.js';
import { type AuditEntry, ChangeRecord } from '../../../proto/gen/swarm/audit.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import {
  StoreActionKind,
  StoreObject,
  StoreRequest,
  StoreSnapshotChunk,
} from '../../../proto/gen/swarm/store.ts';
import type { Meta, Version } from '../../../proto/gen/swarm/types.ts';
import { type AnyObject, emptyObject, hasSpecVersion, unwrap, wrap } from '../kinds.ts';
import type { Kind } from '../types.ts';
import type { SharedParts } from './shared-parts.ts';
import { decodeTask, encodeTask } from './task-codec.ts';

/** `repeated StoreAction actions = 1` of StoreTransaction, `repeated StoreObject objects = 1` of a chunk. */
const ITEM_TAG = 10;
/** `StoreRequest request = 2` of StoreTransaction, `repeated StoreRequest requests = 2` of a chunk. */
const REQUEST_TAG = 18;
/** `audit = 3` of both. */
const AUDIT_TAG = 26;
/** `StoreActionKind action = 1` and `StoreObject target = 2` of StoreAction. */
const ACTION_TAG = 8;
const TARGET_TAG = 18;
/** `Task task = 5` of StoreObject. */
const TASK_TAG = 42;

/** One object's new value, or undefined for its removal. */
export interface Action {
  readonly kind: Kind;
  readonly id: string;
  readonly object: AnyObject | undefined;
}

/**
 * Without the version, which is the index of the entry, and with the version of the spec only where
 * `object` has one: the entry replaces the spec otherwise.
 */
export function encodeAction(kind: Kind, object: AnyObject, isNew: boolean): Uint8Array {
  const { createdAt, updatedAt, specVersion } = object.meta ?? {};
  const meta: Meta = { createdAt, updatedAt, specVersion };
  const action = isNew ? StoreActionKind.CREATE : StoreActionKind.UPDATE;
  return actionOf(action, kind, { ...object, meta });
}

/** Completes the `meta` of an object that nobody else holds yet, and that the entry at `version` wrote. */
export function atVersion(kind: Kind, object: AnyObject, version: Version): void {
  const specVersion = hasSpecVersion(kind) ? (object.meta?.specVersion ?? version) : undefined;
  // On Node.js 20, a spread followed by a new property gives each result its own hidden class.
  const { createdAt, updatedAt } = object.meta ?? {};
  Object.assign(object, { meta: { version, createdAt, updatedAt, specVersion } });
}

export function encodeRemoval(kind: Kind, id: string): Uint8Array {
  return actionOf(StoreActionKind.REMOVE, kind, emptyObject(kind, id));
}

/**
 * A `StoreTransaction` from its actions, which are encoded already. The request and the audit record
 * come first, where they are found without a scan. Older releases require the request at offset 0.
 */
export function encodeTransaction(
  actions: Iterable<Uint8Array>,
  request?: StoreRequest,
  audit?: ChangeRecord,
): Uint8Array {
  const writer = protobuf.Writer.create();
  if (request) StoreRequest.encode(request, writer.uint32(REQUEST_TAG).fork()).ldelim();
  if (audit) ChangeRecord.encode(audit, writer.uint32(AUDIT_TAG).fork()).ldelim();
  return encodeItems(actions, writer);
}

/** Whose request a transaction carries out, if it says so. */
export function decodeRequest(data: Uint8Array): StoreRequest | undefined {
  if (data[0] !== REQUEST_TAG) return undefined;
  const reader = protobuf.Reader.create(data);
  reader.uint32();
  return StoreRequest.decode(reader.bytes());
}

/** A transaction's encoded `ChangeRecord`, if it has one. */
export function auditBytes(data: Uint8Array): Uint8Array | undefined {
  const reader = protobuf.Reader.create(data);
  if (data[0] === REQUEST_TAG) reader.skipType(reader.uint32() & 7);
  return data[reader.pos] === AUDIT_TAG ? reader.skip(1).bytes() : undefined;
}

/** The actions of a transaction, with `index` as the version of every object. */
export function decodeTransaction(index: number, data: Uint8Array, shared: SharedParts): Action[] {
  const actions: Action[] = [];
  for (const item of items(data)) {
    const { action, target } = decodeAction(item);
    const known = target && decodeObject(target, shared);
    if (!known) continue;
    const [kind, object] = known;
    const removed = action === StoreActionKind.REMOVE;
    if (!removed) atVersion(kind, object, { index });
    actions.push({ kind, id: object.id, object: removed ? undefined : object });
  }
  return actions;
}

/** Objects of a snapshot as `StoreSnapshotChunk`s. A chunk ends with the object that fills it. */
export function* encodeObjects(
  kind: Kind,
  objects: readonly AnyObject[],
  full: { readonly objects: number; readonly bytes: number },
): Iterable<Uint8Array> {
  let chunk: Uint8Array[] = [];
  let bytes = 0;
  for (const object of objects) {
    const encoded = writeObject(kind, object, protobuf.Writer.create()).finish();
    bytes += encoded.length;
    if (chunk.push(encoded) < full.objects && bytes < full.bytes) continue;
    yield encodeItems(chunk);
    chunk = [];
    bytes = 0;
  }
  if (chunk.length > 0) yield encodeItems(chunk);
}

/** A chunk of a snapshot that has requests and no objects. */
export function encodeRequests(requests: readonly StoreRequest[]): Uint8Array {
  return StoreSnapshotChunk.encode({ objects: [], requests: [...requests], audit: [] }).finish();
}

/** The inverse; none for a chunk of objects. */
export function decodeRequests(chunk: Uint8Array): readonly StoreRequest[] {
  return chunk[0] === REQUEST_TAG ? StoreSnapshotChunk.decode(chunk).requests : [];
}

/** A chunk of a snapshot that has only audit records. */
export function encodeAuditEntries(audit: readonly AuditEntry[]): Uint8Array {
  return StoreSnapshotChunk.encode({ objects: [], requests: [], audit }).finish();
}

export function decodeAuditEntries(chunk: Uint8Array): readonly AuditEntry[] {
  return chunk[0] === AUDIT_TAG ? StoreSnapshotChunk.decode(chunk).audit : [];
}

/** The objects of a chunk, without those of kinds that this version does not know. */
export function* decodeObjects(
  chunk: Uint8Array,
  shared: SharedParts,
): Iterable<[Kind, AnyObject]> {
  for (const item of items(chunk)) {
    const known = decodeObject(item, shared);
    if (known) yield known;
  }
}

/** A `StoreObject`. */
function writeObject(kind: Kind, object: AnyObject, writer: protobuf.Writer): protobuf.Writer {
  if (kind !== 'task') return StoreObject.encode(wrap(kind, object), writer);
  return writer.uint32(TASK_TAG).bytes(encodeTask(object as Task));
}

function decodeObject(bytes: Uint8Array, shared: SharedParts): [Kind, AnyObject] | undefined {
  const reader = protobuf.Reader.create(bytes);
  if (bytes.length > 0 && reader.uint32() === TASK_TAG) {
    return ['task', decodeTask(reader.bytes(), shared)];
  }
  // From a copy: what is bytes in an object would keep all of the entry, or of the snapshot, in memory.
  return unwrap(StoreObject.decode(Uint8Array.prototype.slice.call(bytes)));
}

function actionOf(action: StoreActionKind, kind: Kind, target: AnyObject): Uint8Array {
  const writer = protobuf.Writer.create().uint32(ACTION_TAG).int32(action);
  return writeObject(kind, target, writer.uint32(TARGET_TAG).fork()).ldelim().finish();
}

function decodeAction(bytes: Uint8Array): { action: number; target: Uint8Array | undefined } {
  const reader = protobuf.Reader.create(bytes);
  let action: number = StoreActionKind.UNKNOWN;
  let target: Uint8Array | undefined;
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === ACTION_TAG) action = reader.int32();
    else if (tag === TARGET_TAG) target = reader.bytes();
    else reader.skipType(tag & 7);
  }
  return { action, target };
}

function encodeItems(items: Iterable<Uint8Array>, writer = protobuf.Writer.create()): Uint8Array {
  for (const item of items) writer.uint32(ITEM_TAG).bytes(item);
  return writer.finish();
}

function* items(bytes: Uint8Array): Iterable<Uint8Array> {
  const reader = protobuf.Reader.create(bytes);
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === ITEM_TAG) yield reader.bytes();
    else reader.skipType(tag & 7);
  }
}
