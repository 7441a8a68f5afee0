import { HOST, type Kernel, type Netns } from '../kernel/types.ts';

const COUNT = 'net.netfilter.nf_conntrack_count';
const MAX = 'net.netfilter.nf_conntrack_max';
const PORTS = 'net.ipv4.ip_local_port_range';
/** The kernel evicts entries while it can, so the count stays just below the limit. */
const FULL = 0.98;

const ADVICE = `Find the source of the connections (conntrack -L), or raise ${MAX}.`;

/** A full conntrack table. */
export interface Exhaustion {
  readonly netns: Netns;
  /** As in `262144 of 262144`. */
  readonly used: string;
}

/** The full conntrack tables among the namespaces. */
export function exhaustionsIn(
  kernel: Pick<Kernel, 'sysctl'>,
  namespaces: readonly Netns[],
): Exhaustion[] {
  return namespaces.flatMap((netns) => {
    const [count, most] = [COUNT, MAX].map((key) => Number(kernel.sysctl(netns, key) ?? 0));
    if (!count || !most || count < most * FULL) return [];
    return [{ netns, used: `${count} of ${most}` }];
  });
}

/** False if the sysctls cannot be read, as on EMFILE: heartbeats call this and must not fail. */
export function isHostConntrackFull(kernel: Pick<Kernel, 'sysctl'>): boolean {
  try {
    return exhaustionsIn(kernel, [HOST]).length > 0;
  } catch {
    return false;
  }
}

export function exhaustionWarning({ netns, used }: Exhaustion): string {
  const where = netns === HOST ? '' : ` in namespace ${netns}`;
  return `The conntrack table is full${where} (${used}): new connections are dropped. ${ADVICE}`;
}

/** Whether a namespace has run out of ephemeral ports for a destination. */
export function isOutOfPorts(
  kernel: Pick<Kernel, 'connectionsTo' | 'sysctl'>,
  netns: Netns,
  to: { readonly address: string; readonly port: number },
): boolean {
  const [first = 0, last = 0] = (kernel.sysctl(netns, PORTS) ?? '').split(/\s+/).map(Number);
  return last > 0 && kernel.connectionsTo(netns, to.address, to.port) > last - first;
}
