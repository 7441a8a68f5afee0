import { RETURN_TABLE } from '../kernel/return-routes.ts';
import { LOCAL_TABLE, type Route } from '../kernel/types.ts';

/** Shorter prefixes are ways to everywhere: VPNs split the default route into two or more. */
const SHORTEST = { ipv4: 8, ipv6: 7 } as const;

/** CIDR: where a host has routes to, but for default routes and those over the devices of `ours`. */
export function prefixesElsewhere(routes: readonly Route[], ours: ReadonlySet<string>): string[] {
  const elsewhere = routes.filter(
    ({ to, dev, table }) =>
      table !== LOCAL_TABLE &&
      table !== RETURN_TABLE &&
      !ours.has(dev) &&
      prefixLength(to) >= SHORTEST[to.includes(':') ? 'ipv6' : 'ipv4'],
  );
  return [...new Set(elsewhere.map(({ to }) => to))];
}

export function prefixLength(cidr: string): number {
  return Number(cidr.split('/')[1]);
}
