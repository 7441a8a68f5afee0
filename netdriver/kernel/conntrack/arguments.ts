import type { L4Protocol } from '../l4-protocol.ts';

/** Selects conntrack entries; every given field must match. */
export interface FlowFilter {
  /** Defaults to IPv4, unless one of the addresses is IPv6. */
  readonly isIpv6?: boolean;
  readonly protocol?: L4Protocol;
  /** TCP only. If a `SYN_SENT` entry is deleted, the client's retransmission starts a new flow. */
  readonly state?: 'SYN_SENT' | 'ESTABLISHED';
  /** The client's address or subnet. */
  readonly originalSource?: string;
  /** The destination address before DNAT. */
  readonly originalDestination?: string;
  /** The destination port before DNAT. */
  readonly originalPort?: number;
  /** The destination address after DNAT. */
  readonly replySource?: string;
}

/** The arguments of conntrack(8) that select these flows. */
export function flowArguments(filter: FlowFilter): string[] {
  const { originalDestination = '', originalSource = '', replySource = '' } = filter;
  const addresses = [originalDestination, originalSource, replySource];
  const isIpv6 = filter.isIpv6 || addresses.some((ip) => ip.includes(':'));
  const pairs: [string, string | number | undefined][] = [
    // Without it, conntrack 1.4.7 and later handles both families, and concurrent calls would interfere.
    ['-f', isIpv6 ? 'ipv6' : 'ipv4'],
    ['-p', filter.protocol],
    ['--state', filter.state],
    ['--orig-src', filter.originalSource],
    ['--orig-dst', filter.originalDestination],
    ['--orig-port-dst', filter.originalPort],
    ['--reply-src', filter.replySource],
  ];
  return pairs.flatMap(([flag, value]) => (value === undefined ? [] : [flag, String(value)]));
}

/** Omits filters for ports that no listed flow uses. */
export function filtersInUse(filters: readonly FlowFilter[], listing: string): FlowFilter[] {
  // Each line has the original direction first.
  const asked = new Set(
    [...listing.matchAll(/^.*? dport=(\d+)/gm)].map(([, port]) => Number(port)),
  );
  return filters.filter(({ originalPort: port }) => port === undefined || asked.has(port));
}

/** The destinations of the flows without DNAT in a `conntrack -L` listing. */
export function untranslatedDestinations(listing: string): Set<string> {
  const flows = listing.matchAll(/ dst=(\S+) .*? src=(\S+)/g);
  return new Set([...flows].flatMap(([, to = '', by]) => (to === by ? [to] : [])));
}

/** The reply source addresses in a `conntrack -L` listing. */
export function replySources(listing: string): Set<string> {
  // Each line has the original direction, then the reply direction.
  const sources = listing.matchAll(/ src=\S+ .*? src=(\S+)/g);
  return new Set([...sources].map(([, source = '']) => source));
}

/** A connection in its original direction, before DNAT. */
export interface OpenConnection {
  readonly source: string;
  readonly destination: string;
  readonly port: number;
}

/** The connections in a `conntrack -L` listing. An unreplied entry is only a stray packet. */
export function parseConnections(listing: string): OpenConnection[] {
  const flows = listing.matchAll(
    /ESTABLISHED src=(\S+) dst=(\S+) sport=\d+ dport=(\d+) (?!.*\[UNREPLIED])/g,
  );
  return [...flows].map(([, source = '', destination = '', port]) => ({
    source,
    destination,
    port: Number(port),
  }));
}
