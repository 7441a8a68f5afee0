import { createHash } from 'node:crypto';
import { Listeners } from '../../../common/async/listeners.ts';
import { type Pacing, TimeSlices } from '../../../common/async/time-slices.ts';
import { EntrySettings, VirtualHost } from '../../../proto/gen/swarm/routes.ts';
import { entryListenersOf, routeConfigOf } from '../../model/routes/config.ts';
import { changedHosts, routedHosts } from '../../model/routes/hosts.ts';
import type { ReadTx, Store, StoreChange } from '../../store/types.ts';
import { virtualHostOf } from './virtual-host.ts';

export interface HashedHost {
  readonly message: VirtualHost;
  readonly hash: bigint;
  readonly bytes: number;
}

/** Immutable. Every leader computes the same digest for the same routes. */
export interface RouteSnapshot {
  readonly settings: EntrySettings;
  readonly hosts: ReadonlyMap<string, HashedHost>;
  readonly digest: string;
}

type Components = Pacing & { readonly store: Store };

/** The table of all entry nodes, computed once per change for all sessions. */
export class RouteTable {
  readonly #components: Components;
  readonly #listeners = new Listeners<[]>();
  readonly #dirty = new Set<string>();
  #snapshot: RouteSnapshot | undefined;
  #isRefreshing = false;

  constructor(components: Components) {
    this.#components = components;
  }

  /** Undefined while a new leader computes its first table. */
  get snapshot(): RouteSnapshot | undefined {
    return this.#snapshot;
  }

  /** Also called when the constraints of entry nodes may have changed. */
  onChange(listener: () => void): () => void {
    return this.#listeners.add(listener);
  }

  load(): void {
    void this.#refresh(this.#components.store.view(routedHosts), true);
  }

  note(changes: readonly StoreChange[]): void {
    const hosts = changes.flatMap(changedHosts);
    const isReconfigured = changes.some(({ kind }) => kind === 'routeConfig');
    if (hosts.length > 0 || isReconfigured) void this.#refresh(hosts, false);
    if (isReconfigured) this.#listeners.emit();
  }

  async #refresh(changed: Iterable<string>, startsNow: boolean): Promise<void> {
    for (const host of changed) this.#dirty.add(host);
    if (this.#isRefreshing) return;
    this.#isRefreshing = true;
    const { store } = this.#components;
    const slices = new TimeSlices(this.#components, 'dispatcher: routes');
    if (!startsNow) await slices.next();
    const before = this.#snapshot;
    const hosts = new Map(before?.hosts);
    for (const host of this.#dirty) {
      this.#dirty.delete(host);
      const message = store.view((tx) => virtualHostOf(tx, host));
      if (message) hosts.set(host, hashed(message));
      else hosts.delete(host);
      if (slices.isUsedUp) await slices.next();
    }
    this.#snapshot = store.view((tx) => snapshotOf(tx, hosts));
    this.#isRefreshing = false;
    if (this.#snapshot.digest !== before?.digest) this.#listeners.emit();
  }
}

function snapshotOf(tx: ReadTx, hosts: ReadonlyMap<string, HashedHost>): RouteSnapshot {
  const settings = {
    listeners: entryListenersOf(tx),
    acmeThumbprint: routeConfigOf(tx).account?.thumbprint ?? '',
  };
  let sum = hashOf(EntrySettings.encode(settings).finish());
  for (const { hash } of hosts.values()) sum += hash;
  return { settings, hosts, digest: sum.toString(16) };
}

function hashed(message: VirtualHost): HashedHost {
  const encoded = VirtualHost.encode(message).finish();
  return { message, hash: hashOf(encoded), bytes: encoded.length };
}

function hashOf(bytes: Uint8Array): bigint {
  return BigInt(`0x${createHash('sha256').update(bytes).digest('hex')}`);
}
