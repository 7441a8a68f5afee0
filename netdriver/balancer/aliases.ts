import { ipOf } from '../base/ipv4.ts';
import { type LinkOp, LOCAL_TABLE, type NamespaceState } from '../kernel/types.ts';
import type { BalancerPlan } from './types.ts';

/**
 * An IP that a load balancer answers for, as `kind device CIDR`. The kind is usually `route`: a local route,
 * with an NDP proxy entry for IPv6. An `address` costs the kernel time in proportion to all others on the
 * device, so it is used only where the relay must bind to an IPv6 address.
 */
export type Alias = string;

export function aliasesOf(
  plans: readonly Omit<BalancerPlan, 'ipv6'>[],
  deviceOf: (ip: string) => string,
): Alias[] {
  const alias = (kind: string, ip: string) =>
    `${kind} ${deviceOf(ip)} ${ip}/${isIpv6(ip) ? 128 : 32}`;
  return plans.flatMap(({ ports, services }) => [
    ...services.map(({ vip }) => alias('route', vip)),
    ...ports.flatMap(({ on }) =>
      on ? alias(isIpv6(on.address) ? 'address' : 'route', on.address) : [],
    ),
  ]);
}

/** Earlier releases made every alias an address. An `incomplete` one lacks its NDP proxy entry. */
export function aliasesIn(state: NamespaceState): { all: Alias[]; incomplete: Alias[] } {
  const isAlias = (dev: string, cidr: string) => dev !== 'lo' && /^[^:]*\/32$|\/128$/.test(cidr);
  const addresses = [...state.addresses, ...state.ipv6.addresses];
  const assigned = new Set(addresses.map(({ address }) => ipOf(address)));
  const proxied = new Set(state.ndpProxies.map(({ ip }) => ip));
  // The kernel has a local route of its own for each address, but never an NDP proxy entry.
  const isOurs = (ip: string) => proxied.has(ip) || !assigned.has(ip);
  const routes = [...state.routes, ...state.ipv6.routes].filter(
    ({ dev, table, to }) => table === LOCAL_TABLE && isAlias(dev, to) && isOurs(ipOf(to)),
  );
  const ofRoute = ({ dev, to }: (typeof routes)[number]) => `route ${dev} ${to}`;
  return {
    // Addresses first: while one exists, deleting a route of its IP deletes the kernel's instead.
    all: [
      ...addresses
        .filter(({ dev, address }) => isAlias(dev, address))
        .map(({ dev, address }) => `address ${dev} ${address}`),
      ...routes.map(ofRoute),
    ],
    incomplete: routes.filter(({ to }) => isIpv6(to) && !proxied.has(ipOf(to))).map(ofRoute),
  };
}

/** The route comes first and goes last, because `aliasesIn` finds an alias by it. */
export function aliasOps(verb: 'add' | 'del', alias: Alias): LinkOp[] {
  const [kind, dev = '', address = ''] = alias.split(' ');
  if (kind === 'address') return [{ op: `${verb}-address`, dev, address }];
  const route = { to: address, dev, table: LOCAL_TABLE };
  const proxy: LinkOp[] = isIpv6(address)
    ? [{ op: `${verb}-ndp-proxy`, dev, ip: ipOf(address) }]
    : [];
  return verb === 'add'
    ? [{ op: 'set-route', ...route }, ...proxy]
    : [...proxy, { op: 'del-route', ...route }];
}

function isIpv6(ip: string): boolean {
  return ip.includes(':');
}
