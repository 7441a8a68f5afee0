import { append } from '../../common/group-by.ts';
import { claimedBy, holdingTheirAddress, withoutConflicts } from './conflicts.ts';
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

/** The `endpoints` table by group. */
export class GroupIndex implements EntryIndex {
  readonly #groups = new Map<string, EndpointEntry[]>();
  /** By address or name: the groups that claim it, and with how many entries. */
  readonly #claimants = new Map<string, { readonly group: string; count: number }[]>();

  keys(): Iterable<string> {
    return this.#groups.keys();
  }

  add(entry: EndpointEntry): string[] {
    const group = groupOf(entry);
    append(this.#groups, group, entry);
    for (const claim of claimedBy(entry)) {
      const claimant = this.#claimants.get(claim)?.find((one) => one.group === group);
      if (claimant) claimant.count += 1;
      else append(this.#claimants, claim, { group, count: 1 });
    }
    return this.#rivalsOf([entry]);
  }

  delete(entry: EndpointEntry): string[] {
    const group = groupOf(entry);
    const affected = this.#rivalsOf([entry]);
    remove(this.#groups, group, entry);
    for (const claim of claimedBy(entry)) {
      const claimant = this.#claimants.get(claim)?.find((one) => one.group === group);
      if (claimant && --claimant.count === 0) remove(this.#claimants, claim, claimant);
    }
    return affected;
  }

  /** Cheaper than `get`, because it ignores conflicts. */
  some(group: string, matches: (entry: EndpointEntry) => boolean): boolean {
    return this.#groups.get(group)?.some(matches) ?? false;
  }

  /** The group's entries that no later assignment contradicts. */
  get(group: string): EndpointEntry[] {
    const rivals = this.#rivalsOf(this.#groups.get(group) ?? []);
    const entries = rivals.flatMap((rival) => this.#groups.get(rival) ?? []);
    return withoutConflicts(entries).filter((entry) => groupOf(entry) === group);
  }

  /** The groups that claim anything that `entries` claim, their own included. */
  #rivalsOf(entries: readonly EndpointEntry[]): string[] {
    const groups = new Set<string>();
    for (const claim of entries.flatMap(claimedBy)) {
      for (const { group } of this.#claimants.get(claim) ?? []) groups.add(group);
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
