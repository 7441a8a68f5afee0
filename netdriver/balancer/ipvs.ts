import type { IpvsOp, IpvsService } from '../kernel/types.ts';
import { lastBytesOf } from './client-slots.ts';
import type { Backend, BalancerPlan, PublishedPort } from './types.ts';

/**
 * IPVS chooses for connections of TCP, by the mark that rules give to the first packet. All else those rules
 * lead themselves:
 * - datagrams, since IPVS would send a client that goes on to a task that stops;
 * - source hashing, which nodes without IPVS must agree on;
 * - ports on some addresses alone, since a mark has no room for both.
 */
export function choosesByIpvs({ scheduler }: Pick<BalancerPlan, 'scheduler'>): boolean {
  return scheduler === 'rr';
}

export function markOfService(vip: string): number {
  return lastBytesOf(vip);
}

/** A network has published ports or virtual addresses, so that these marks are never the same. */
export function markOfPort({ protocol, port, on }: PublishedPort): number | undefined {
  return protocol === 'tcp' && !on ? port : undefined;
}

/** What IPVS should have for a plan. */
export function ipvsServices(plan: BalancerPlan): IpvsService[] {
  const { ipv6 } = plan;
  return [...servicesOf(plan, false), ...(ipv6 ? servicesOf(ipv6, true) : [])];
}

function servicesOf(plan: Omit<BalancerPlan, 'ipv6'>, isIpv6: boolean): IpvsService[] {
  if (!choosesByIpvs(plan)) return [];
  const service = (mark: number, backends: readonly Backend[]) => ({
    mark,
    isIpv6,
    weights: new Map(backends.map(({ ip, weight, backup }) => [ip, backup ? 0 : weight])),
  });
  return [
    ...plan.services.map(({ vip, backends }) => service(markOfService(vip), backends)),
    ...plan.ports.flatMap((published) => {
      const mark = markOfPort(published);
      return mark === undefined ? [] : [service(mark, published.backends)];
    }),
  ];
}

/**
 * What leads from some services to others. `first` is to be done before the rules for the new ones are there,
 * and `last` when those for the old ones are gone.
 */
export function ipvsChanges(
  old: readonly IpvsService[],
  next: readonly IpvsService[],
): { first: IpvsOp[]; last: IpvsOp[] } {
  const before = new Map(old.map((service) => [keyOf(service), service]));
  const after = new Set(next.map(keyOf));
  return {
    first: next.flatMap((service) => {
      const present = before.get(keyOf(service));
      const { mark, isIpv6 } = service;
      return [
        ...(present ? [] : [{ op: 'add-service', mark, isIpv6 } as const]),
        ...destinationChanges(mark, present?.weights ?? new Map(), service.weights),
      ];
    }),
    last: old
      .filter((service) => !after.has(keyOf(service)))
      .map(({ mark, isIpv6 }) => ({ op: 'del-service', mark, isIpv6 })),
  };
}

function destinationChanges(
  mark: number,
  old: ReadonlyMap<string, number>,
  next: ReadonlyMap<string, number>,
): IpvsOp[] {
  const set = [...next].flatMap(([address, weight]): IpvsOp[] => {
    if (old.get(address) === weight) return [];
    return [
      { op: old.has(address) ? 'set-destination' : 'add-destination', mark, address, weight },
    ];
  });
  const gone = [...old.keys()].filter((address) => !next.has(address));
  return [...set, ...gone.map((address): IpvsOp => ({ op: 'del-destination', mark, address }))];
}

export const keyOf = ({ mark, isIpv6 }: IpvsService): string => `${mark} ${isIpv6}`;
