import { isDeepStrictEqual } from 'node:util';
import type { Steps } from '../../common/async/time-slices.ts';
import { isOrdinal } from '../../common/net/dual-stack.ts';
import { Contributions } from '../base/contributions.ts';
import { DirtyKeys } from '../base/dirty-keys.ts';
import { eachOf, inChunks, paced } from '../base/steps.ts';
import type { EndpointEntry } from '../records/endpoint.ts';
import type { NetworkRecords } from '../records/network-records.ts';
import { PORTS_PER_BUCKET } from './nftables.ts';
import { type BalancerPlanInit, ipv6PlanOf, planBalancer } from './plan.ts';
import { type PortRange, rangesOf } from './port-claims.ts';
import type { BalancerPlan, PlanChange } from './types.ts';

/**
 * Above this many nodes on the ingress network clients' addresses are hidden: every container of a
 * published service would need a route back to each of them.
 */
export const CLIENT_ADDRESS_NODES_MAX = 256;

interface Components {
  readonly records: NetworkRecords;
  /** The groups whose endpoints changed; see `NetworkRecords.watch`. */
  readonly dirty: DirtyKeys;
}

export interface PlannerInit extends Omit<BalancerPlanInit, 'hideClients'> {
  /** False for a backend in a subnet that this node has not heard of yet. */
  readonly isRoutable?: (ipv4: string) => boolean;
  readonly ipv6Of: (ipv4: string) => string | undefined;
}

interface PortClaims {
  readonly serviceId: string;
  readonly ranges: readonly PortRange[];
}

/**
 * Keeps a plan per service, and plans again only the services whose endpoints changed. Services that claim the
 * same published port are rivals: they are planned together, because the later assignment wins.
 */
export class BalancerPlanner {
  readonly #components: Components;
  #init: PlannerInit;
  readonly #plans = new Map<string, BalancerPlan>();
  readonly #ranges = new Map<string, readonly PortRange[]>();
  /** By protocol and bucket of ports. */
  readonly #claims = new Contributions<PortClaims>();
  /** The services whose plans have not been applied. */
  readonly #unapplied = new DirtyKeys();
  #isApplied = false;
  #hideClients = false;

  constructor(components: Components, init: PlannerInit) {
    this.#components = components;
    this.#init = init;
    this.replan();
  }

  plans(): BalancerPlan[] {
    return [...this.#plans.values()];
  }

  /** Has the next `flush` plan every service. */
  replan(): void {
    const { dirty, records } = this.#components;
    dirty.add([...records.keys('endpoints'), ...this.#plans.keys()]);
  }

  setMtu(mtu: number): void {
    if (mtu === this.#init.mtu) return;
    this.#init = { ...this.#init, mtu };
    this.replan();
  }

  /** Passes the plans that changed to `apply`, if any. If that fails, the next call passes them again. */
  async flush(apply: (change: PlanChange) => Promise<void>): Promise<void> {
    await paced(this.#planChanges());
    if (this.#isApplied && this.#unapplied.size === 0) return;
    await this.#unapplied.flush((ids) => {
      const services = new Map(ids.map((id) => [id, this.#plans.get(id)]));
      return apply({ base: this.#withIpv6(this.#plan([]), []), services });
    });
    this.#isApplied = true;
  }

  *#planChanges(): Steps<void> {
    const { dirty, records } = this.#components;
    records.settle();
    const hideClients =
      this.#init.ingress && records.nodeAddresses().length > CLIENT_ADDRESS_NODES_MAX;
    if (hideClients !== this.#hideClients) this.replan();
    this.#hideClients = hideClients;
    const groups = new Set(dirty.take());
    if (this.#init.ingress) {
      yield* eachOf(groups, (id) => {
        for (const rival of this.#updateClaims(id)) groups.add(rival);
      });
    }
    yield* inChunks(groups, (chunk) => this.#planGroups(chunk));
  }

  /** Returns the service's former and current rivals. */
  #updateClaims(serviceId: string): string[] {
    const former = this.#rivalsOf(serviceId);
    const all = this.#components.records
      .endpoints(serviceId)
      .flatMap(({ record }) => rangesOf(record.ingressPorts));
    const distinct = new Map(
      all.map((one) => [`${one.port.protocol} ${one.first} ${one.last}`, one]),
    );
    const ranges = [...distinct.values()];
    if (ranges.length > 0) this.#ranges.set(serviceId, ranges);
    else this.#ranges.delete(serviceId);
    const claims = new Map<string, { serviceId: string; ranges: PortRange[] }>();
    for (const range of ranges) {
      for (const bucket of bucketsOf(range)) {
        const own = claims.get(bucket) ?? { serviceId, ranges: [] };
        own.ranges.push(range);
        claims.set(bucket, own);
      }
    }
    this.#claims.set(serviceId, claims);
    return [...former, ...this.#rivalsOf(serviceId)];
  }

  #rivalsOf(serviceId: string): string[] {
    return (this.#ranges.get(serviceId) ?? []).flatMap((own) =>
      bucketsOf(own)
        .flatMap((bucket) => this.#claims.get(bucket))
        .filter(({ ranges }) =>
          ranges.some((one) => one.first <= own.last && own.first <= one.last),
        )
        .map((claims) => claims.serviceId),
    );
  }

  #planGroups(groups: readonly string[]): void {
    const { records } = this.#components;
    const context = new Set([...groups, ...groups.flatMap((id) => this.#rivalsOf(id))]);
    const rows = new Map([...context].map((id) => [id, records.endpoints(id)]));
    const whole = this.#plan([...rows.values()].flat());
    for (const id of groups) {
      const own = rows.get(id) ?? [];
      const ips = new Set(own.map(({ record }) => record.endpointIp));
      // All backends of a VIP or port belong to one service.
      const isOwn = ({ backends }: { backends: readonly { ip: string }[] }) =>
        ips.has(backends[0]?.ip ?? '');
      const [services, ports] = [whole.services.filter(isOwn), whole.ports.filter(isOwn)];
      const isEmpty = services.length + ports.length === 0;
      this.#keep(id, isEmpty ? undefined : this.#withIpv6({ ...whole, services, ports }, own));
    }
  }

  #plan(rows: readonly EndpointEntry[]): BalancerPlan {
    const routable = rows.filter(
      ({ record }) => this.#init.isRoutable?.(record.endpointIp) ?? true,
    );
    return planBalancer(routable, { ...this.#init, hideClients: this.#hideClients });
  }

  #withIpv6(plan: BalancerPlan, rows: readonly EndpointEntry[]): BalancerPlan {
    const ipv6 = ipv6PlanOf(plan, rows, this.#init.ipv6Of);
    // On an IPv6-only network, the IPv4 VIPs are only ordinals.
    const services = isOrdinal(plan.address) ? [] : plan.services;
    return { ...plan, services, ...(ipv6 ? { ipv6 } : {}) };
  }

  #keep(serviceId: string, plan: BalancerPlan | undefined): void {
    if (isDeepStrictEqual(plan, this.#plans.get(serviceId))) return;
    if (plan) this.#plans.set(serviceId, plan);
    else this.#plans.delete(serviceId);
    this.#unapplied.add([serviceId]);
  }
}

function bucketsOf({ port, first, last }: PortRange): string[] {
  const [from, to] = [Math.floor(first / PORTS_PER_BUCKET), Math.floor(last / PORTS_PER_BUCKET)];
  return Array.from({ length: to - from + 1 }, (_, i) => `${port.protocol} ${from + i}`);
}
