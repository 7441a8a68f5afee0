import { nextTurn } from '../../common/async/yield-turn.ts';
import { Contributions } from '../base/contributions.ts';
import type { DirtyKeys } from '../base/dirty-keys.ts';
import { CHUNK_SIZE, eachOf, paced } from '../base/steps.ts';
import type { EndpointEntry } from '../records/endpoint.ts';
import type { NetworkRecords } from '../records/network-records.ts';
import { type GossipProgress, LastKnownNames } from './last-known-names.ts';
import {
  type AddressPairing,
  type BuiltNameTable,
  buildNameTable,
  type NamedEndpoint,
  type NameTable,
  serviceNames,
} from './name-table.ts';
import { namedEndpoints } from './named-endpoints.ts';
import type { EndpointGroup } from './network-names.ts';
import { ALL_NAMES, type NetworkTable, type Selection } from './selections.ts';

/** Bounds the memory of a network in which everything is looked up and nothing changes. */
const CACHED_TABLES_MAX = 1_000;

interface Components {
  readonly records: NetworkRecords;
  /** The ingress network, which has the names of published ports. */
  readonly ingress: {
    /** Differs after any change of its endpoints. */
    version(): number;
    endpoints(group: string): readonly EndpointEntry[];
  };
}

/**
 * The DNS names of an overlay. It indexes which groups of endpoints have a name or an address, and answers a
 * query from a table of those groups alone.
 */
export class OverlayNames {
  readonly #components: Components;
  readonly #network: string;
  readonly #dirty: DirtyKeys;
  readonly #groups = new Contributions<string>();
  /** By the selection and groups that they were built from; cleared by any change. */
  readonly #tables = new Map<string, BuiltNameTable>();
  #lastKnown = new LastKnownNames();
  #ingressVersion = 0;
  #isCatchingUp = false;

  constructor(components: Components, network: string) {
    this.#components = components;
    this.#network = network;
    this.#dirty = components.records.watch('endpoints');
  }

  /** Indexes a large change in the background. A small one waits for the next query, which may never come. */
  follow(): void {
    this.#components.records.settle();
    if (this.#dirty.size > CHUNK_SIZE) void this.#catchUp();
  }

  get hasLastKnown(): boolean {
    return !this.#lastKnown.isEmpty;
  }

  /** Adds the endpoints that the previous daemon knew. Resolves when all of them are indexed. */
  async restore(groups: readonly EndpointGroup[]): Promise<void> {
    this.#lastKnown = new LastKnownNames(groups);
    this.#dirty.add(this.#lastKnown.groups());
    await this.#indexAll();
  }

  /** Drops the restored endpoints that gossip has replaced. Returns whether any name may have changed. */
  expire(progress: GossipProgress): boolean {
    const changed = this.#lastKnown.expire(progress);
    this.#dirty.add(changed);
    this.follow();
    return changed.length > 0;
  }

  /** Includes the restored endpoints, so that they survive a crash loop. */
  async snapshot(): Promise<EndpointGroup[]> {
    const ids = new Set([
      ...this.#components.records.keys('endpoints'),
      ...this.#lastKnown.groups(),
    ]);
    const groups: EndpointGroup[] = [];
    await paced(eachOf(ids, (id) => groups.push({ id, endpoints: this.#endpoints(id) })));
    return groups.filter(({ endpoints }) => endpoints.length > 0);
  }

  table(pairing: AddressPairing): NetworkTable {
    const { records, ingress } = this.#components;
    records.settle();
    if (this.#dirty.size > 0) this.#indexChunk();
    if (this.#dirty.size > 0) void this.#catchUp();
    if (ingress.version() !== this.#ingressVersion) this.#tables.clear();
    this.#ingressVersion = ingress.version();
    const select = (selection: Selection): NameTable => this.#select(selection, pairing);
    return { ...select(ALL_NAMES), select };
  }

  #select(selection: Selection, pairing: AddressPairing): NameTable {
    const of = (key: string) => this.#tableOf(key, selection);
    return {
      ...pairing,
      network: this.#network,
      addresses: { get: (name) => of(name)?.addresses.get(name) },
      stable: { has: (name) => of(name)?.stable.has(name) ?? false },
      ready: { has: (name) => of(name)?.ready.has(name) ?? false },
      pointers: { get: (ip) => of(ip)?.pointers.get(ip) },
      tasks: { get: (name) => of(name)?.tasks.get(name) },
      ports: { get: (name) => of(name.replace(/^_[^.]+\._[^.]+\./, ''))?.ports.get(name) },
    };
  }

  async #catchUp(): Promise<void> {
    if (this.#isCatchingUp) return;
    this.#isCatchingUp = true;
    await this.#indexAll();
    this.#isCatchingUp = false;
  }

  async #indexAll(): Promise<void> {
    while (this.#dirty.size > 0) {
      await nextTurn();
      this.#indexChunk();
    }
  }

  #endpoints(
    group: string,
    onIngress = this.#components.ingress.endpoints(group),
  ): readonly NamedEndpoint[] {
    const live = namedEndpoints(this.#components.records.nameHolders(group), onIngress);
    return this.#lastKnown.merge(group, live);
  }

  #indexChunk(): void {
    this.#tables.clear();
    for (const group of this.#dirty.take(CHUNK_SIZE)) {
      const endpoints = this.#endpoints(group, []);
      const { addresses, pointers } = buildNameTable(this.#network, endpoints);
      // Dependents resolve a service whose tasks are all unready.
      const early = endpoints.filter(({ unready }) => unready).flatMap(serviceNames);
      const keys = [...addresses.keys(), ...pointers.keys(), ...early];
      this.#groups.set(group, new Map(keys.map((key) => [key, group])));
    }
  }

  #tableOf(key: string, selection: Selection): BuiltNameTable | undefined {
    const groups = this.#groups.get(key);
    if (groups.length === 0) return undefined;
    const id = `${selection.id} ${groups.join()}`;
    const known = this.#tables.get(id);
    if (known) return known;
    const endpoints = groups
      .flatMap((group) => this.#endpoints(group))
      .flatMap((endpoint) => selection.pick(endpoint, this.#network) ?? []);
    const table = buildNameTable(this.#network, endpoints);
    if (this.#tables.size >= CACHED_TABLES_MAX) this.#tables.clear();
    this.#tables.set(id, table);
    return table;
  }
}
