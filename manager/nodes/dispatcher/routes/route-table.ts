import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { Listeners } from '../../../../common/async/listeners.ts';
import { type Pacing, TimeSlices } from '../../../../common/async/time-slices.ts';
import { wildcardOf } from '../../../../common/edge/routes/route.ts';
import { EntrySettings, type HostRoute, VirtualHost } from '../../../../proto/gen/swarm/routes.ts';
import { owningStack } from '../../../model/owners.ts';
import { entryListenersOf, routeConfigOf } from '../../../model/routes/config.ts';
import { changedHosts, routedHosts } from '../../../model/routes/hosts.ts';
import type { ReadTx, Store, StoreChange } from '../../../store/types.ts';
import { hostsOfDeploy } from './host-route.ts';
import { hasStandIns, withStandIns } from './stand-ins.ts';
import { hostsOfChangedVersions } from './task-versions.ts';
import { virtualHostOf } from './virtual-host.ts';

export interface HashedHost {
  readonly message: VirtualHost;
  readonly hash: bigint;
  readonly bytes: number;
  /** Of each of `message.routes`, since a removed service no longer tells. */
  readonly stacks: readonly (string | undefined)[];
}

/** Immutable. Every leader computes the same digest for the same routes. */
export interface RouteSnapshot {
  readonly settings: EntrySettings;
  readonly hosts: ReadonlyMap<string, HashedHost>;
  readonly digest: string;
  /** Counts this leader's tables, from 1. */
  readonly serial: number;
}

type Components = Pacing & { readonly store: Store };

/** The table of all entry nodes, computed once per change for all sessions. */
export class RouteTable {
  readonly #components: Components;
  readonly #listeners = new Listeners<[]>();
  readonly #refreshes = new Listeners<[owners: ReadonlySet<string>]>();
  readonly #dirty = new Set<string>();
  /** The hosts with stand-ins, which also change with their wildcard. */
  readonly #dependent = new Set<string>();
  #snapshot: RouteSnapshot | undefined;
  #isRefreshing = false;

  constructor(components: Components) {
    this.#components = components;
  }

  /** Undefined while a new leader computes its first table. */
  get snapshot(): RouteSnapshot | undefined {
    return this.#snapshot;
  }

  /** Whether `snapshot` may lack a committed change. */
  get isStale(): boolean {
    return this.#isRefreshing || !this.#snapshot;
  }

  /** Called when `isStale` ends, with the owners of the changed routes: service IDs and `stackOwner`s. */
  onRefresh(listener: (owners: ReadonlySet<string>) => void): () => void {
    return this.#refreshes.add(listener);
  }

  /** Also called when the constraints of entry nodes may have changed. */
  onChange(listener: () => void): () => void {
    return this.#listeners.add(listener);
  }

  load(): void {
    void this.#refresh(this.#components.store.view(routedHosts), true);
  }

  note(changes: readonly StoreChange[]): void {
    const hosts = this.#components.store.view((tx) =>
      changes.flatMap((change) => [
        ...changedHosts(change),
        ...hostsOfChangedVersions(tx, change),
        ...hostsOfDeploy(tx, change),
      ]),
    );
    const isReconfigured = changes.some(({ kind }) => kind === 'routeConfig');
    if (hosts.length > 0 || isReconfigured) void this.#refresh(hosts, false);
    if (isReconfigured) this.#listeners.emit();
  }

  async #refresh(changed: Iterable<string>, startsNow: boolean): Promise<void> {
    for (const host of changed) this.#dirty.add(host);
    for (const host of this.#dependent)
      if (this.#dirty.has(wildcardOf(host))) this.#dirty.add(host);
    if (this.#isRefreshing) return;
    this.#isRefreshing = true;
    const { store } = this.#components;
    const slices = new TimeSlices(this.#components, 'dispatcher: routes');
    if (!startsNow) await slices.next();
    const before = this.#snapshot;
    const hosts = new Map(before?.hosts);
    const owners = new Set<string>();
    for (const host of this.#dirty) {
      this.#dirty.delete(host);
      const message = store.view((tx) => this.#messageOf(tx, host));
      const next = message && store.view((tx) => hashed(tx, message));
      for (const owner of changedOwners(hosts.get(host), next)) owners.add(owner);
      if (next) hosts.set(host, next);
      else hosts.delete(host);
      if (slices.isUsedUp) await slices.next();
    }
    this.#snapshot = store.view((tx) => snapshotOf(tx, hosts, before));
    this.#isRefreshing = false;
    this.#refreshes.emit(owners);
    if (this.#snapshot.digest !== before?.digest) this.#listeners.emit();
  }

  #messageOf(tx: ReadTx, host: string): VirtualHost | undefined {
    const message = virtualHostOf(tx, host);
    this.#dependent.delete(host);
    if (!message || !hasStandIns(tx, host)) return message;
    this.#dependent.add(host);
    return withStandIns(tx, message);
  }
}

export function stackOwner(stack: string): string {
  return `stack ${stack}`;
}

function changedOwners(a: HashedHost | undefined, b: HashedHost | undefined): string[] {
  return a?.hash === b?.hash ? [] : [...ownersLacking(a, b), ...ownersLacking(b, a)];
}

/** The owners of the routes of `host` that `other` lacks, or has in another form. */
function ownersLacking(host: HashedHost | undefined, other: HashedHost | undefined): string[] {
  // Clients see nothing of `isDeploying`, so no command waits for it.
  const served = (route: HostRoute | undefined) => ({ ...route, isDeploying: false });
  const others = new Map(other?.message.routes.map((one) => [one.route?.path, one]));
  return (host?.message.routes ?? []).flatMap((one, index) => {
    if (isDeepStrictEqual(served(one), served(others.get(one.route?.path)))) return [];
    const stack = host?.stacks[index];
    return stack ? [one.serviceId, stackOwner(stack)] : [one.serviceId];
  });
}

function snapshotOf(
  tx: ReadTx,
  hosts: ReadonlyMap<string, HashedHost>,
  before: RouteSnapshot | undefined,
): RouteSnapshot {
  const settings = {
    listeners: entryListenersOf(tx),
    acmeThumbprint: routeConfigOf(tx).account?.thumbprint ?? '',
  };
  let sum = hashOf(EntrySettings.encode(settings).finish());
  for (const { hash } of hosts.values()) sum += hash;
  const digest = sum.toString(16);
  const serial = (before?.serial ?? 0) + (digest === before?.digest ? 0 : 1);
  return { settings, hosts, digest, serial };
}

function hashed(tx: ReadTx, message: VirtualHost): HashedHost {
  const encoded = VirtualHost.encode(message).finish();
  const stacks = message.routes.map(({ serviceId }) => {
    const service = tx.get('service', serviceId);
    return service && owningStack('service', service);
  });
  return { message, hash: hashOf(encoded), bytes: encoded.length, stacks };
}

function hashOf(bytes: Uint8Array): bigint {
  return BigInt(`0x${createHash('sha256').update(bytes).digest('hex')}`);
}
