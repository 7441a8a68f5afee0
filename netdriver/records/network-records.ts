import { DirtyKeys } from '../base/dirty-keys.ts';
import type { GossipChange, GossipTableEntry, RecordTable } from '../gossip/types.ts';
import type { Endpoint, EndpointEntry, PeerEntry } from './endpoint.ts';
import { AddressIndex, GroupIndex, groupOf } from './indexes.ts';
import {
  forNames,
  forNewConnections,
  forRoutes,
  isServing,
  type NameHolder,
  type RoutedEntry,
} from './new-connections.ts';

export const TABLES: readonly RecordTable[] = ['endpoints', 'peers'];

/** A gossip entry, and what is indexed for it. */
export interface StoredEntry {
  readonly table: RecordTable;
  readonly owner: string;
  readonly key: string;
  value: Uint8Array;
  /** Gossip no longer shows it. It lingers while its owner is silent, and is dropped otherwise. */
  isWithdrawn: boolean;
  /** Undefined until a value is verified. */
  indexed?: EndpointEntry | undefined;
}

/** The state of the nodes. Each value keeps its identity until it may have changed. */
export interface NodeStates {
  silent(): ReadonlySet<string>;
  /** Data path addresses by node. */
  dataPaths(): ReadonlyMap<string, string>;
}

/**
 * The verified endpoints of one network, indexed so that a change costs time in proportion to its group (see
 * `groupOf`). Each consumer watches which groups or addresses it must plan again.
 */
export class NetworkRecords {
  readonly #nodes: NodeStates;
  /** By owner, then key. */
  readonly #stored: Record<RecordTable, Map<string, Map<string, StoredEntry>>> = {
    endpoints: new Map(),
    peers: new Map(),
  };
  readonly #indexes = { endpoints: new GroupIndex(), peers: new AddressIndex() };
  readonly #watchers: Record<RecordTable, DirtyKeys[]> = { endpoints: [], peers: [] };
  /** Withdrawn since the last `settle`, when the state of their owners may not have been known yet. */
  readonly #withdrawn = new Set<StoredEntry>();
  #silent: ReadonlySet<string> = new Set();
  #dataPaths: ReadonlyMap<string, string> = new Map();
  /** The number of entries without a task, by group. */
  readonly #nodeGroups = new Map<string, number>();
  #nodeAddresses: readonly string[] | undefined;

  constructor(nodes: NodeStates) {
    this.#nodes = nodes;
  }

  /** Returns the entries whose values are to be verified, and then passed to `admit`. */
  change(changes: readonly GossipChange[]): StoredEntry[] {
    return changes.flatMap(({ table, owner, key, value }) => {
      if (table === 'wakes') return [];
      if (value) return [this.#store(table, { owner, key, value })];
      const stored = this.#stored[table].get(owner)?.get(key);
      if (stored) this.#withdraw(stored);
      return [];
    });
  }

  /** Like `change`, for all that gossip shows of a table. Returns every entry. */
  replace(table: RecordTable, shown: readonly GossipTableEntry[]): StoredEntry[] {
    const all = () => [...this.#stored[table].values()].flatMap((some) => [...some.values()]);
    for (const stored of all()) stored.isWithdrawn = true;
    for (const entry of shown) this.#store(table, entry);
    const entries = all();
    for (const stored of entries) if (stored.isWithdrawn) this.#withdraw(stored);
    return entries;
  }

  /** Sets what the entry's current value says; undefined if it is not trusted. */
  admit(stored: StoredEntry, record: Endpoint | undefined): void {
    const { table, owner, key } = stored;
    const isCurrent = this.#stored[table].get(owner)?.get(key) === stored;
    if (!isCurrent || stored.indexed?.record === record) return;
    this.#index(stored, record && { key, owner, record });
  }

  /**
   * Collects the groups (of `endpoints`) or addresses (of `peers`) that change, starting with all. Call
   * `settle` before taking them.
   */
  watch(table: RecordTable): DirtyKeys {
    const dirty = new DirtyKeys();
    dirty.add(this.keys(table));
    this.#watchers[table].push(dirty);
    return dirty;
  }

  keys(table: RecordTable): Iterable<string> {
    return this.#indexes[table].keys();
  }

  /** Applies withdrawals, and changes of the nodes' states. */
  settle(): void {
    const [silent, dataPaths] = [this.#nodes.silent(), this.#nodes.dataPaths()];
    if (silent !== this.#silent) this.#followSilent(silent);
    if (dataPaths !== this.#dataPaths) this.#followDataPaths(dataPaths);
    if (this.#withdrawn.size === 0) return;
    for (const stored of this.#withdrawn) {
      if (stored.isWithdrawn && !silent.has(stored.owner)) this.#drop(stored);
    }
    this.#withdrawn.clear();
  }

  /** As their nodes announced them, also those of silent nodes, whose containers may still run. */
  lingering(group: string): EndpointEntry[] {
    this.settle();
    return this.#indexes.endpoints.get(group);
  }

  /** Those that are `serviceDisabled` get no new connections: see `forNewConnections`. */
  endpoints(group: string): EndpointEntry[] {
    return forNewConnections(this.lingering(group), this.#silent);
  }

  /** `endpoints`, and the routed-only canary tasks. */
  routed(group: string): RoutedEntry[] {
    return forRoutes(this.lingering(group), this.#silent);
  }

  /** Whether the entry is the only serving task of a routed service, for which proxies may hold requests. */
  isSoleRoutedBackend({ table, owner, key, value }: GossipChange): boolean {
    if (!value || table !== 'endpoints') return false;
    const entry = this.#stored[table].get(owner)?.get(key)?.indexed;
    if (!entry?.record.routedPorts || !isServing(entry.record)) return false;
    return !this.#indexes.endpoints.some(
      groupOf(entry),
      (other) => other !== entry && isServing(other.record),
    );
  }

  /** The endpoints that have DNS names, including unready tasks. */
  nameHolders(group: string): NameHolder[] {
    return forNames(this.lingering(group), this.#silent);
  }

  /** Includes silent nodes: a node goes on carrying its containers' traffic while its daemon is down. */
  peers(ip: string): PeerEntry[] {
    this.settle();
    return this.#indexes.peers.get(ip).flatMap(({ owner, record: { version } }) => {
      const vtep = this.#dataPaths.get(owner);
      return vtep ? [{ owner, version, ip, vtep }] : [];
    });
  }

  /** The data path address of each node that has an endpoint. */
  peerNodes(): Map<string, string> {
    this.settle();
    const nodes = new Map<string, string>();
    for (const [owner, entries] of this.#stored.peers) {
      for (const { indexed } of entries.values()) {
        const [peer] = indexed ? this.peers(indexed.record.endpointIp) : [];
        if (peer?.owner !== owner) continue;
        nodes.set(owner, peer.vtep);
        break;
      }
    }
    return nodes;
  }

  /** The addresses of the nodes' load balancers, sorted. The array is replaced only if they may have changed. */
  nodeAddresses(): readonly string[] {
    this.settle();
    this.#nodeAddresses ??= [...this.#nodeGroups.keys()]
      .flatMap((group) => this.#indexes.endpoints.get(group))
      .filter(({ record }) => !record.taskId)
      .map(({ record }) => record.endpointIp)
      .sort();
    return this.#nodeAddresses;
  }

  #store(table: RecordTable, { owner, key, value }: GossipTableEntry): StoredEntry {
    const entries = this.#stored[table].get(owner) ?? new Map<string, StoredEntry>();
    const stored = entries.get(key) ?? { table, owner, key, value, isWithdrawn: false };
    stored.value = value;
    stored.isWithdrawn = false;
    this.#stored[table].set(owner, entries.set(key, stored));
    return stored;
  }

  #withdraw(stored: StoredEntry): void {
    stored.isWithdrawn = true;
    this.#withdrawn.add(stored);
  }

  #drop(stored: StoredEntry): void {
    const { table, owner, key } = stored;
    this.#index(stored, undefined);
    const entries = this.#stored[table].get(owner);
    entries?.delete(key);
    if (entries?.size === 0) this.#stored[table].delete(owner);
  }

  #index(stored: StoredEntry, entry: EndpointEntry | undefined): void {
    const { table, indexed: old } = stored;
    stored.indexed = entry;
    if (old) this.#touch(table, this.#indexes[table].delete(old));
    if (table === 'endpoints') {
      if (old) this.#countNode(old, -1);
      if (entry) this.#countNode(entry, 1);
    }
    if (entry) this.#touch(table, this.#indexes[table].add(entry));
  }

  #countNode(entry: EndpointEntry, change: number): void {
    if (entry.record.taskId) return;
    const group = groupOf(entry);
    const count = (this.#nodeGroups.get(group) ?? 0) + change;
    if (count > 0) this.#nodeGroups.set(group, count);
    else this.#nodeGroups.delete(group);
  }

  #touch(table: RecordTable, keys: readonly string[]): void {
    for (const dirty of this.#watchers[table]) dirty.add(keys);
    const isNode = table === 'endpoints' && keys.some((group) => this.#nodeGroups.has(group));
    if (isNode) this.#nodeAddresses = undefined;
  }

  #followSilent(silent: ReadonlySet<string>): void {
    const old = this.#silent;
    this.#silent = silent;
    for (const owner of [...old, ...silent]) {
      if (old.has(owner) === silent.has(owner)) continue;
      for (const stored of TABLES.flatMap((table) => this.#ownedBy(table, owner))) {
        if (stored.isWithdrawn) this.#withdrawn.add(stored);
        const { indexed, table } = stored;
        if (indexed && table === 'endpoints') this.#touch(table, [groupOf(indexed)]);
      }
    }
  }

  #followDataPaths(dataPaths: ReadonlyMap<string, string>): void {
    const old = this.#dataPaths;
    this.#dataPaths = dataPaths;
    for (const owner of this.#stored.peers.keys()) {
      if (old.get(owner) === dataPaths.get(owner)) continue;
      const entries = this.#ownedBy('peers', owner);
      this.#touch(
        'peers',
        entries.flatMap(({ indexed }) => indexed?.record.endpointIp ?? []),
      );
    }
  }

  #ownedBy(table: RecordTable, owner: string): StoredEntry[] {
    return [...(this.#stored[table].get(owner)?.values() ?? [])];
  }
}
