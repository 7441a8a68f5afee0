import { append } from '../../common/base/group-by.ts';
import { claimsOf, holdingTheirAddress, withoutConflicts } from './conflicts.ts';
import type { EndpointEntry } from './endpoint.ts';

/** The verified entries of one gossip table. Writes return the keys whose result they may change. */
export interface EntryIndex {
  add(entry: EndpointEntry): string[];
  delete(entry: EndpointEntry): string[];
}

/** The unit of planning: the tasks of a service, or a single endpoint that belongs to none. */
export function groupOf({ key, owner, record }: EndpointEntry): string {
  return record.serviceId || `${owner} ${key}`;
}

interface Claimant {
  readonly group: string;
  readonly holder: string;
  count: number;
}

/** The `endpoints` table by group. */
export class GroupIndex implements EntryIndex {
  readonly #groups = new Map<string, EndpointEntry[]>();
  /** By address or name: the holders that claim it, and with how many entries. */
  readonly #claimants = new Map<string, Claimant[]>();
  /** The addresses and names with several claimants. Usually there is none. */
  readonly #contested = new Set<string>();

  keys(): Iterable<string> {
    return this.#groups.keys();
  }

  add(entry: EndpointEntry): string[] {
    const group = groupOf(entry);
    append(this.#groups, group, entry);
    this.#count(entry, 1);
    return this.#rivalsOf(group, [entry]);
  }

  delete(entry: EndpointEntry): string[] {
    const group = groupOf(entry);
    const affected = this.#rivalsOf(group, [entry]);
    remove(this.#groups, group, entry);
    this.#count(entry, -1);
    return affected;
  }

  /** Cheaper than `get`, because it ignores conflicts. */
  some(group: string, matches: (entry: EndpointEntry) => boolean): boolean {
    return this.#groups.get(group)?.some(matches) ?? false;
  }

  /** The group's entries that no later assignment contradicts. */
  get(group: string): EndpointEntry[] {
    const own = this.#groups.get(group) ?? [];
    if (this.#contested.size === 0) return [...own];
    const entries = this.#rivalsOf(group, own).flatMap((rival) => this.#groups.get(rival) ?? []);
    return withoutConflicts(entries).filter((entry) => groupOf(entry) === group);
  }

  #count(entry: EndpointEntry, change: 1 | -1): void {
    const group = groupOf(entry);
    for (const { to, holder } of claimsOf(entry)) {
      const claimant = this.#claimants
        .get(to)
        ?.find((one) => one.holder === holder && one.group === group);
      if (claimant) claimant.count += change;
      else if (change > 0) append(this.#claimants, to, { group, holder, count: 1 });
      if (claimant?.count === 0) remove(this.#claimants, to, claimant);
      if ((this.#claimants.get(to)?.length ?? 0) > 1) this.#contested.add(to);
      else this.#contested.delete(to);
    }
  }

  /** `group`, and the groups that claim anything that these of its entries claim. */
  #rivalsOf(group: string, entries: readonly EndpointEntry[]): string[] {
    if (this.#contested.size === 0) return [group];
    const groups = new Set([group]);
    for (const { to } of entries.flatMap(claimsOf)) {
      for (const claimant of this.#claimants.get(to) ?? []) groups.add(claimant.group);
    }
    return [...groups];
  }
}

/** The `peers` table by address. */
export class AddressIndex implements EntryIndex {
  readonly #byAddress = new Map<string, EndpointEntry[]>();
  readonly #byVip = new Map<string, EndpointEntry[]>();

  keys(): Iterable<string> {
    return this.#byAddress.keys();
  }

  add(entry: EndpointEntry): string[] {
    return this.#change(entry, append);
  }

  delete(entry: EndpointEntry): string[] {
    return this.#change(entry, remove);
  }

  /** The entry that holds the address; none if a later assignment made it a VIP. */
  get(ip: string): EndpointEntry[] {
    const entries = this.#byAddress.get(ip);
    if (!entries) return [];
    const claimants = [...new Set([...entries, ...(this.#byVip.get(ip) ?? [])])];
    if (claimants.length === 1 && claimants[0]?.record.virtualIp !== ip) return claimants;
    return holdingTheirAddress(claimants).filter(({ record }) => record.endpointIp === ip);
  }

  #change(entry: EndpointEntry, write: typeof remove): string[] {
    const { endpointIp, virtualIp } = entry.record;
    write(this.#byAddress, endpointIp, entry);
    if (virtualIp) write(this.#byVip, virtualIp, entry);
    return this.#byAddress.has(virtualIp) ? [endpointIp, virtualIp] : [endpointIp];
  }
}

function remove<T>(lists: Map<string, T[]>, key: string, value: T): void {
  const list = lists.get(key) ?? [];
  const at = list.indexOf(value);
  if (at >= 0) list.splice(at, 1);
  if (list.length === 0) lists.delete(key);
}
