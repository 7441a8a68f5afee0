import type { AnyObject } from './kinds.ts';
import type { Overlay } from './overlay.ts';
import { addTotals, ZERO_TOTALS } from './service-totals.ts';
import { type Table, type Tables, tableOf } from './table.ts';
import type { FileKind, Kind, ObjectTypes, ReadTx, Selector, ServiceTotals } from './types.ts';

type ShadowedByKind = Map<Kind, { readonly writes: number; readonly shadowed: Shadowed }>;

/** The committed state. */
export class CommittedView implements ReadTx {
  readonly #tables: Tables;

  constructor(tables: Tables) {
    this.#tables = tables;
  }

  get<K extends Kind>(kind: K, id: string): ObjectTypes[K] | undefined {
    return tableOf(this.#tables, kind).get(id);
  }

  find<K extends Kind>(kind: K, by: Selector): readonly ObjectTypes[K][] {
    return tableOf(this.#tables, kind).find(by);
  }

  all<K extends Kind>(kind: K): Iterable<ObjectTypes[K]> {
    return tableOf(this.#tables, kind).values();
  }

  count(kind: Kind): number {
    return this.#tables[kind].size;
  }

  fileBytes(kind: FileKind): number {
    return this.#tables[kind].fileBytes;
  }

  serviceTotals(): ServiceTotals {
    return this.#tables.service.totals.sum(this);
  }
}

/** The committed state with everything proposed on top. */
export class ProposedView implements ReadTx {
  readonly #tables: Tables;
  readonly #overlay: Overlay;
  /** Weak, because the iterator of an outdated `Shadowed` retains every later hash table of its map. */
  readonly #caches = new WeakMap<object, ShadowedByKind>();

  constructor(tables: Tables, overlay: Overlay) {
    this.#tables = tables;
    this.#overlay = overlay;
  }

  get<K extends Kind>(kind: K, id: string): ObjectTypes[K] | undefined {
    const entry = this.#overlay.get(kind, id);
    return entry
      ? (entry.object as ObjectTypes[K] | undefined)
      : tableOf(this.#tables, kind).get(id);
  }

  find<K extends Kind>(kind: K, by: Selector): readonly ObjectTypes[K][] {
    const committed = tableOf(this.#tables, kind).find(by);
    if (this.#overlay.isEmpty(kind)) return committed;
    const proposed = this.#overlay.table(kind).find(by);
    return committed.length === 0 ? proposed : this.#unchanged(kind, committed).concat(proposed);
  }

  /** A copy: the callback may write while it goes through it. */
  all<K extends Kind>(kind: K): Iterable<ObjectTypes[K]> {
    const committed = [...tableOf(this.#tables, kind).values()];
    if (this.#overlay.isEmpty(kind)) return committed;
    return [...this.#unchanged(kind, committed), ...this.#overlay.table(kind).values()];
  }

  count(kind: Kind): number {
    return this.#tables[kind].size - this.#shadowed(kind).count + this.#overlay.table(kind).size;
  }

  fileBytes(kind: FileKind): number {
    const unchanged = this.#tables[kind].fileBytes - this.#shadowed(kind).fileBytes;
    return unchanged + this.#overlay.table(kind).fileBytes;
  }

  serviceTotals(): ServiceTotals {
    const committed = this.#tables.service.totals.sum(this);
    const unchanged = addTotals(committed, this.#shadowed('service').serviceTotals(this), -1);
    return addTotals(unchanged, this.#overlay.table('service').totals.sum(this));
  }

  #shadowed(kind: Kind): Shadowed {
    const committed = tableOf(this.#tables, kind);
    const { epoch } = this.#overlay;
    const cache: ShadowedByKind = this.#caches.get(epoch) ?? new Map();
    const cached = cache.get(kind);
    if (cached?.writes === committed.writes) return cached.shadowed;
    const shadowed = new Shadowed(committed, this.#overlay.entries(kind));
    this.#caches.set(epoch, cache.set(kind, { writes: committed.writes, shadowed }));
    return shadowed;
  }

  #unchanged<T extends AnyObject>(kind: Kind, objects: readonly T[]): T[] {
    return objects.filter(({ id }) => !this.#overlay.get(kind, id));
  }
}

/**
 * Running sums over the committed objects that an overlay replaces or removes, so that a limit check
 * after each of N writes is linear in N. Valid until the table changes or the overlay drops an entry.
 */
class Shadowed {
  readonly #committed: Table<Kind>;
  readonly #entries: ReadonlyMap<string, unknown>;
  /** Never exhausted, so that it also yields the entries that are added later. */
  readonly #ids: Iterator<string>;
  readonly #unsummed: string[] = [];
  #visited = 0;
  #count = 0;
  #fileBytes = 0;
  #totals = ZERO_TOTALS;

  constructor(committed: Table<Kind>, entries: ReadonlyMap<string, unknown>) {
    this.#committed = committed;
    this.#entries = entries;
    this.#ids = entries.keys();
  }

  get count(): number {
    this.#catchUp();
    return this.#count;
  }

  get fileBytes(): number {
    this.#catchUp();
    return this.#fileBytes;
  }

  serviceTotals(tx: ReadTx): ServiceTotals {
    this.#catchUp();
    for (const id of this.#unsummed.splice(0)) {
      this.#totals = addTotals(this.#totals, this.#committed.totals.shareOf(tx, id));
    }
    return this.#totals;
  }

  #catchUp(): void {
    for (; this.#visited < this.#entries.size; this.#visited++) {
      const object = this.#committed.get(this.#ids.next().value);
      if (!object) continue;
      this.#count++;
      this.#fileBytes += this.#committed.bytesOf(object);
      this.#unsummed.push(object.id);
    }
  }
}
