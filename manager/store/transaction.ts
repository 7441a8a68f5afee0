import { CLUSTER_LIMITS } from '../../common/limits/cluster.ts';
import { limitExceeded } from '../../common/limits/limit.ts';
import type { ChangeRecord } from '../../proto/gen/swarm/audit.ts';
import type { StoreRequest } from '../../proto/gen/swarm/store.ts';
import type { Meta } from '../../proto/gen/swarm/types.ts';
import {
  type Action,
  atVersion,
  encodeAction,
  encodeRemoval,
  encodeTransaction,
} from './encoding/codec.ts';
import { idTaken, nameTaken, notFound, outOfSequence } from './errors.ts';
import { type AnyObject, hasSameSpec, uniqueName } from './kinds.ts';
import type { Overlay, OverlayEntry } from './overlay.ts';
import type {
  FileKind,
  Kind,
  ObjectTypes,
  ReadTx,
  Selector,
  ServiceTotals,
  WriteTx,
} from './types.ts';

const NOTHING = new Uint8Array();

/** The net effect of a transaction on one object. */
interface Change extends Action {
  readonly existed: boolean;
  readonly bytes: Uint8Array;
}

/** How to take one write back. */
interface Undo {
  readonly key: string;
  readonly change: Change | undefined;
  readonly kind: Kind;
  readonly id: string;
  readonly entry: OverlayEntry | undefined;
}

/**
 * One transaction: writes go straight into the overlay, so that the next one sees them, and can be
 * taken back until `seal`. Until then an object that it wrote carries the version it had before
 * (0 when new): only what is encoded in the entry may be copied from it into other objects.
 */
export class Transaction implements WriteTx {
  readonly #view: ReadTx;
  readonly #overlay: Overlay;
  readonly #now: Date;
  readonly #changes = new Map<string, Change>();
  readonly #undo: Undo[] = [];
  #byteLength = 0;
  #audit: ChangeRecord | undefined;

  /** `now`: milliseconds since the epoch, for the times in `meta`. */
  constructor(view: ReadTx, overlay: Overlay, now: number) {
    this.#view = view;
    this.#overlay = overlay;
    this.#now = new Date(now);
  }

  /** Number of objects that it wrote. */
  get size(): number {
    return this.#changes.size;
  }

  /** Of the encoded changes. */
  get byteLength(): number {
    return this.#byteLength;
  }

  get<K extends Kind>(kind: K, id: string): ObjectTypes[K] | undefined {
    return this.#view.get(kind, id);
  }

  find<K extends Kind>(kind: K, by: Selector): readonly ObjectTypes[K][] {
    return this.#view.find(kind, by);
  }

  all<K extends Kind>(kind: K): Iterable<ObjectTypes[K]> {
    return this.#view.all(kind);
  }

  count(kind: Kind): number {
    return this.#view.count(kind);
  }

  fileBytes(kind: FileKind): number {
    return this.#view.fileBytes(kind);
  }

  serviceTotals(): ServiceTotals {
    return this.#view.serviceTotals();
  }

  create<K extends Kind>(kind: K, object: ObjectTypes[K]): void {
    if (object.id === '') throw new TypeError(`a ${kind} was created without an id`);
    if (this.#view.get(kind, object.id)) throw idTaken(kind, object.id);
    refuseTakenName(this.#view, kind, object);
    this.#put(kind, object, { version: { index: 0 }, createdAt: this.#now, updatedAt: this.#now });
  }

  update<K extends Kind>(
    kind: K,
    object: ObjectTypes[K],
    options?: { keepsSpecVersion: boolean },
  ): void {
    const current = this.#view.get(kind, object.id);
    if (!current) throw notFound(kind, object.id);
    const version = current.meta?.version;
    if (object.meta?.version?.index !== version?.index) throw outOfSequence();
    refuseTakenName(this.#view, kind, object);
    const isKept = options?.keepsSpecVersion || hasSameSpec(object, current);
    const specVersion = isKept ? current.meta?.specVersion : undefined;
    this.#put(kind, object, { ...current.meta, specVersion, updatedAt: this.#now });
  }

  remove(kind: Kind, id: string): void {
    if (!this.#view.get(kind, id)) throw notFound(kind, id);
    this.#write({ kind, id, object: undefined, ...this.#removalOf(kind, id) });
  }

  audit(record: ChangeRecord): void {
    this.#audit = record;
  }

  /** For `rollback`: takes back what was written after this point. */
  mark(): number {
    return this.#undo.length;
  }

  rollback(mark = 0): void {
    while (this.#undo.length > mark) {
      const { key, change, kind, id, entry } = this.#undo.pop() as Undo;
      this.#byteLength += (change?.bytes.length ?? 0) - (this.#changes.get(key)?.bytes.length ?? 0);
      if (change) this.#changes.set(key, change);
      else this.#changes.delete(key);
      this.#overlay.set(kind, id, entry);
    }
  }

  /** Empty when it changes nothing. `request` is what it carries out, if that may come again. */
  encode(request?: StoreRequest): Uint8Array {
    const actions = Array.from(this.#changes.values(), ({ bytes }) => bytes);
    const some = actions.filter(({ length }) => length > 0);
    return some.length > 0 ? encodeTransaction(some, request, this.#audit) : NOTHING;
  }

  /**
   * Gives every written object its version. The objects are this transaction's own copies, and
   * nobody outside of its callback has seen them yet: from here on they never change.
   */
  seal(index: number): readonly Action[] {
    const version = { index };
    for (const { kind, object } of this.#changes.values()) {
      if (object) atVersion(kind, object, version);
    }
    return [...this.#changes.values()];
  }

  #put(kind: Kind, object: AnyObject, meta: Meta): void {
    const own: AnyObject = { ...object, meta };
    const existed = this.#existed(kind, object.id);
    const bytes = encodeAction(kind, own, !existed);
    // Here and not at the commit, so that a batch can report the object and go on with the others.
    if (bytes.length > CLUSTER_LIMITS.objectBytes.max) {
      throw limitExceeded(CLUSTER_LIMITS.objectBytes, `${kind} ${own.id}`, bytes.length);
    }
    this.#write({ kind, id: own.id, object: own, existed, bytes });
  }

  #removalOf(kind: Kind, id: string): { existed: boolean; bytes: Uint8Array } {
    return { existed: this.#existed(kind, id), bytes: encodeRemoval(kind, id) };
  }

  /** Whether the object was there before this transaction. */
  #existed(kind: Kind, id: string): boolean {
    const change = this.#changes.get(`${kind}/${id}`);
    return change ? change.existed : this.#view.get(kind, id) !== undefined;
  }

  #write(change: Change): void {
    const { kind, id, object, existed } = change;
    const key = `${kind}/${id}`;
    const entry = this.#overlay.set(kind, id, { object, writer: this });
    const previous = this.#changes.get(key);
    this.#undo.push({ key, change: previous, kind, id, entry });
    // What this transaction both created and removed does not travel, but stays in the overlay.
    const bytes = object || existed ? change.bytes : NOTHING;
    this.#changes.set(key, { ...change, bytes });
    this.#byteLength += bytes.length - (previous?.bytes.length ?? 0);
  }
}

/** Throws SWM_CONFLICT if another object of the kind has the name. */
export function refuseTakenName(tx: ReadTx, kind: Kind, object: AnyObject): void {
  const name = uniqueName(kind, object);
  if (name === undefined) return;
  if (tx.find(kind, { name }).some(({ id }) => id !== object.id)) throw nameTaken(kind, name);
}
