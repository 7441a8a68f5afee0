import { isIPv4 } from 'node:net';
import { overlaps } from '../../common/net/dual-stack.ts';
import { ipOf, macOf } from '../base/ipv4.ts';
import { GATEWAY_NETWORK, isContainerBridge } from '../base/names.ts';
import {
  type Flow,
  HOST,
  isKernelError,
  type Kernel,
  type Link,
  type Netns,
  type NextHop,
} from '../kernel/types.ts';

/** A path from a namespace to an address. */
export interface Egress {
  readonly netns: Netns;
  readonly address: string;
  /** The namespace forwards these packets. */
  readonly forwards?: boolean;
  /** The size of the largest packet that must pass. */
  readonly bytes?: number;
  /** The source and port, if not chosen by the kernel; routing rules may match on them. */
  readonly flow?: Flow;
}

/** A path that has no route, leads away from the address's network, or has too small an MTU. */
export interface Misroute extends Egress {
  /** The errno name of the failed route lookup. */
  readonly failure?: string;
  /** The flow's source is not an address of the namespace. */
  readonly lacksSource?: true;
  /** A sysctl that makes the kernel drop packets: `net.ipv4.conf.eth0.forwarding=0`. */
  readonly setting?: string;
  /** The device or router that the route uses, and the device that is on the network. */
  readonly leads?: string;
  readonly network?: string;
  /** The egress device and its bad setting: `mtu 1200`, `arp off`. */
  readonly device?: { readonly name: string; readonly is: string };
  /** A permanent neighbour entry, as `ip neigh` prints it. */
  readonly neighbour?: string;
}

type Reader = Pick<Kernel, 'nextHop' | 'peerEntries' | 'state' | 'sysctl'>;

/** Finds foreign routes and per-device settings. Reconciliation leaves them alone, but they can shadow ours. */
export function misroutesIn(kernel: Reader, paths: readonly Egress[]): Misroute[] {
  return paths.flatMap((egress): Misroute[] => {
    const { addresses, ipv6, links } = kernel.state(egress.netns);
    const [own, bits] = isIPv4(egress.address) ? [addresses, 32] : [ipv6.addresses, 128];
    if (own.some(({ address }) => ipOf(address) === egress.address)) return [];
    const hop = hopOf(kernel, egress);
    if (typeof hop === 'string') {
      const off = isIPv4(egress.address) ? [] : withoutIpv6(kernel, egress.netns, links);
      if (off.length > 0) return off.map((setting) => ({ ...egress, setting }));
      const lacksSource =
        egress.flow && !own.some(({ address }) => ipOf(address) === egress.flow?.source);
      return [{ ...egress, failure: hop, ...(lacksSource ? { lacksSource } : {}) }];
    }
    const settings = egress.forwards ? wrongSettings(kernel, egress, hop.dev) : [];
    if (settings.length > 0) return settings.map((setting) => ({ ...egress, setting }));
    const near = own.filter(({ address }) => overlaps(address, `${egress.address}/${bits}`));
    const [network] = near;
    if (network && (hop.via || !near.some(({ dev }) => dev === hop.dev))) {
      const leads = hop.via ? `the router ${hop.via}` : hop.dev;
      return [{ ...egress, leads, network: network.dev }];
    }
    return [...unfitDevice(egress, links, hop), ...fixedNeighbour(kernel, egress, hop)];
  });
}

function unfitDevice(egress: Egress, links: readonly Link[], { dev }: NextHop): Misroute[] {
  const link = links.find(({ name }) => name === dev);
  if (!link) return [];
  const narrow = link.mtu < (egress.bytes ?? 0) ? [`mtu ${link.mtu}`] : [];
  return [...narrow, ...link.badSettings].map((is) => ({ ...egress, device: { name: dev, is } }));
}

/** swarmd's own entries derive from the address. Others cannot be verified, so they are reported. */
function fixedNeighbour(kernel: Reader, egress: Egress, { dev, via }: NextHop): Misroute[] {
  const next = via ?? egress.address;
  return kernel
    .peerEntries(egress.netns, dev)
    .neighbours.filter(({ ip, mac }) => ip === next && (!isIPv4(ip) || mac !== macOf(ip)))
    .map(({ ip, mac }) => ({ ...egress, neighbour: `${ip} dev ${dev} lladdr ${mac}` }));
}

/** The external devices, or `all`, that have IPv6 disabled. */
function withoutIpv6(kernel: Reader, netns: Netns, links: readonly Link[]): string[] {
  const devices = links.filter(({ name }) => name !== 'lo' && !isContainerBridge(name));
  const isOff = (name: string) =>
    kernel.sysctl(netns, `net/ipv6/conf/${name}/disable_ipv6`) === '1';
  const off = devices.flatMap(({ master, name }) => (master ? [] : [name])).filter(isOff);
  // `all` only holds the value last written: devices may have been enabled since.
  return [...(off.length > 0 && isOff('all') ? ['all'] : []), ...off].map(
    (name) => `net.ipv6.conf.${name}.disable_ipv6=1`,
  );
}

function hopOf(kernel: Reader, { address, flow, netns }: Egress): NextHop | string {
  try {
    return kernel.nextHop(netns, address, flow);
  } catch (error) {
    if (!isKernelError(error)) throw error;
    return error.code;
  }
}

/**
 * Checks the egress device, and on hosts the device to the load balancer. Strict reverse path filtering is
 * harmless there, because routing is symmetric.
 */
function wrongSettings(kernel: Reader, { netns }: Egress, dev: string): string[] {
  const wrong = [
    `net.ipv4.conf.${dev}.forwarding=0`,
    netns === HOST
      ? `net.ipv4.conf.${GATEWAY_NETWORK}.forwarding=0`
      : `net.ipv4.conf.${dev}.rp_filter=1`,
  ];
  return wrong.filter((setting) => {
    const [key = '', value] = setting.split('=');
    // Device names may contain dots.
    const path = key.replace(/^net\.ipv4\.conf\.(.*)\.(\w+)$/, 'net/ipv4/conf/$1/$2');
    return kernel.sysctl(netns, path) === value;
  });
}
