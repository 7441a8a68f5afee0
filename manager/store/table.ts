import { fileBytes } from './encoding/sizes.ts';
import { keysOf, lookupOf } from './index-keys.ts';
import { type AnyObject, kinds } from './kinds.ts';
import { RunningTotals } from './service-totals.ts';
import type { FileKind, Kind, ObjectTypes, Selector } from './types.ts';

/** The ids under one index key: most keys have one, which then needs no set of its own. */
type Bucket = string | Set<string>;

/** The objects of one kind and their index. Lookups cost what they find, not what is stored. */
export class Table<K extends Kind> {
  /** Used for services only. */
  readonly totals = new RunningTotals();
  readonly #kind: K;
  readonly #objects = new Map<string, ObjectTypes[K]>();
  readonly #index = new Map<string, Bucket>();
  #fileBytes = 0;
  #writes = 0;

  constructor(kind: K) {
    this.#kind = kind;
  }

  get size(): number {
    return this.#objects.size;
  }

  /** Grows with every change, for cache invalidation. */
  get writes(): number {
    return this.#writes;
  }

  /** The size of all secrets or configs; 0 for other kinds. */
  get fileBytes(): number {
    return this.#fileBytes;
  }

  get(id: string): ObjectTypes[K] | undefined {
    return this.#objects.get(id);
  }

  values(): IterableIterator<ObjectTypes[K]> {
    return this.#objects.values();
  }

  set(object: ObjectTypes[K]): void {
    const old = this.#objects.get(object.id);
    this.#writes++;
    this.#objects.set(object.id, object);
    this.#fileBytes += this.bytesOf(object) - this.bytesOf(old);
    if (this.#kind === 'service') this.totals.set(object as ObjectTypes['service']);
    this.#reindex(object.id, old, object);
  }

  delete(id: string): void {
    const old = this.#objects.get(id);
    if (!old) return;
    this.#writes++;
    this.#objects.delete(id);
    this.#fileBytes -= this.bytesOf(old);
    if (this.#kind === 'service') this.totals.delete(id);
    this.#reindex(id, old, undefined);
  }

  clear(): void {
    this.#writes++;
    this.#objects.clear();
    this.#index.clear();
    this.totals.clear();
    this.#fileBytes = 0;
  }

  bytesOf(object: AnyObject | undefined): number {
    const isFile = this.#kind === 'secret' || this.#kind === 'config';
    return isFile ? fileBytes((object as ObjectTypes[FileKind] | undefined)?.spec) : 0;
  }

  find(by: Selector): ObjectTypes[K][] {
    const { key, accept } = lookupOf(this.#kind, by);
    const candidates = key === undefined ? [...this.#objects.values()] : this.#under(key);
    return accept ? candidates.filter(accept) : candidates;
  }

  #under(key: string): ObjectTypes[K][] {
    const bucket = this.#index.get(key);
    if (bucket === undefined) return [];
    const ids = typeof bucket === 'string' ? [bucket] : [...bucket];
    return ids.map((id) => this.#objects.get(id) as ObjectTypes[K]);
  }

  #reindex(id: string, old: AnyObject | undefined, next: AnyObject | undefined): void {
    const before = old ? keysOf(this.#kind, old) : [];
    const after = next ? keysOf(this.#kind, next) : [];
    if (!old || !next) {
      for (const key of before) this.#unlist(key, id);
      for (const key of after) this.#list(key, id);
      return;
    }
    if (before.length === after.length && before.every((key, i) => key === after[i])) return;
    const wasListed = memberOf(before);
    const staysListed = memberOf(after);
    for (const key of before) if (!staysListed(key)) this.#unlist(key, id);
    for (const key of after) if (!wasListed(key)) this.#list(key, id);
  }

  #list(key: string, id: string): void {
    const bucket = this.#index.get(key);
    if (bucket === undefined) this.#index.set(key, id);
    else if (typeof bucket === 'string') this.#index.set(key, new Set([bucket, id]));
    else bucket.add(id);
  }

  #unlist(key: string, id: string): void {
    const bucket = this.#index.get(key);
    if (bucket === undefined || typeof bucket === 'string') this.#index.delete(key);
    else if (bucket.delete(id) && bucket.size === 0) this.#index.delete(key);
  }
}

/** A task has a few keys, for which a scan is fastest; a service has one per published port. */
function memberOf(keys: readonly string[]): (key: string) => boolean {
  if (keys.length <= 32) return (key) => keys.includes(key);
  const set = new Set(keys);
  return (key) => set.has(key);
}

export type Tables = { readonly [K in Kind]: Table<K> };

export function newTables(): Tables {
  return Object.fromEntries(kinds.map((kind) => [kind, new Table(kind)])) as Tables;
}

/** `tables[kind]` for a kind that is only known at run time. */
export function tableOf<K extends Kind>(tables: Tables, kind: K): Table<K> {
  return tables[kind] as unknown as Table<K>;
}
