import type { L4Protocol } from '../l4-protocol.ts';

/** Flows of the connection tracker; every given field must match. */
export interface FlowFilter {
  /** Default IPv4, unless one of the addresses says more. */
  readonly isIpv6?: boolean;
  readonly protocol?: L4Protocol;
  /** Of TCP. What was not answered yet (`SYN_SENT`) the client repeats, and begins a new flow. */
  readonly state?: 'SYN_SENT' | 'ESTABLISHED';
  /** Where the client is: an address or a subnet. */
  readonly originalSource?: string;
  /** The address the client asked for. */
  readonly originalDestination?: string;
  /** The port the client asked for. */
  readonly originalPort?: number;
  /** The address that answers, after translation. */
  readonly replySource?: string;
}

/** The arguments of conntrack(8) that select these flows. */
export function flowArguments(filter: FlowFilter): string[] {
  const { originalDestination = '', originalSource = '', replySource = '' } = filter;
  const addresses = [originalDestination, originalSource, replySource];
  const isIpv6 = filter.isIpv6 || addresses.some((ip) => ip.includes(':'));
  const pairs: [string, string | number | undefined][] = [
    // Without it, versions from 1.4.7 on take both: two at once would be in each other's way.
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

/** Without those for a port that none of the listed flows asked for. */
export function filtersInUse(filters: readonly FlowFilter[], listing: string): FlowFilter[] {
  // Each line has the flow as the client sees it first.
  const asked = new Set(
    [...listing.matchAll(/^.*? dport=(\d+)/gm)].map(([, port]) => Number(port)),
  );
  return filters.filter(({ originalPort: port }) => port === undefined || asked.has(port));
}

/** The destinations of those flows that go where the client sent them, from the same listing. */
export function strayDestinations(listing: string): Set<string> {
  const flows = listing.matchAll(/ dst=(\S+) .*? src=(\S+)/g);
  return new Set([...flows].flatMap(([, to = '', by]) => (to === by ? [to] : [])));
}

/** The addresses that answer the flows in what `conntrack -L` prints. */
export function replySources(listing: string): Set<string> {
  // Each line has the flow as the client sees it, and then as it is answered.
  const sources = listing.matchAll(/ src=\S+ .*? src=(\S+)/g);
  return new Set([...sources].map(([, source = '']) => source));
}
