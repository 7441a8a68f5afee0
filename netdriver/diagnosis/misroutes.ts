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

/** From a namespace to an address. */
export interface Egress {
  readonly netns: Netns;
  readonly address: string;
  /** Packets of others pass there. */
  readonly forwards?: boolean;
  /** Of the largest packet that must pass. */
  readonly bytes?: number;
  /** How packets begin that are not the kernel's choice: rules for routes may look at that. */
  readonly flow?: Flow;
}

/** A way that ends before it begins, leads elsewhere than to the network of the address, or carries too little. */
export interface Misroute extends Egress {
  /** Why there is none, as an errno's name. */
  readonly failure?: string;
  /** The source of the flow is no address of the namespace. */
  readonly lacksSource?: true;
  /** With which the kernel throws packets away: `net.ipv4.conf.eth0.forwarding=0`. */
  readonly setting?: string;
  /** The device or router that packets go to, and the device that has the network. */
  readonly leads?: string;
  readonly network?: string;
  /** The device that packets go to, and what it is set to: `mtu 1200`, `arp off`. */
  readonly device?: { readonly name: string; readonly is: string };
  /** A neighbour that somebody wrote down for good, as `ip neigh` prints it. */
  readonly neighbour?: string;
}

type Reader = Pick<Kernel, 'nextHop' | 'peerEntries' | 'state' | 'sysctl'>;

/** Nobody takes back what others add or set for one device, and it can hide what was made. */
export function misroutesIn(kernel: Reader, ways: readonly Egress[]): Misroute[] {
  return ways.flatMap((way): Misroute[] => {
    const { addresses, ipv6, links } = kernel.state(way.netns);
    const [own, bits] = isIPv4(way.address) ? [addresses, 32] : [ipv6.addresses, 128];
    if (own.some(({ address }) => ipOf(address) === way.address)) return [];
    const hop = hopOf(kernel, way);
    if (typeof hop === 'string') {
      const off = isIPv4(way.address) ? [] : withoutIpv6(kernel, way.netns, links);
      if (off.length > 0) return off.map((setting) => ({ ...way, setting }));
      const lacksSource =
        way.flow && !own.some(({ address }) => ipOf(address) === way.flow?.source);
      return [{ ...way, failure: hop, ...(lacksSource ? { lacksSource } : {}) }];
    }
    const settings = way.forwards ? wrongSettings(kernel, way, hop.dev) : [];
    if (settings.length > 0) return settings.map((setting) => ({ ...way, setting }));
    const near = own.filter(({ address }) => overlaps(address, `${way.address}/${bits}`));
    const [network] = near;
    if (network && (hop.via || !near.some(({ dev }) => dev === hop.dev))) {
      const leads = hop.via ? `the router ${hop.via}` : hop.dev;
      return [{ ...way, leads, network: network.dev }];
    }
    return [...unfitDevice(way, links, hop), ...fixedNeighbour(kernel, way, hop)];
  });
}

function unfitDevice(way: Egress, links: readonly Link[], { dev }: NextHop): Misroute[] {
  const link = links.find(({ name }) => name === dev);
  if (!link) return [];
  const narrow = link.mtu < (way.bytes ?? 0) ? [`mtu ${link.mtu}`] : [];
  return [...narrow, ...link.hindrances].map((is) => ({ ...way, device: { name: dev, is } }));
}

/** Those of swarmd follow from the address. Whether another one is right, only who wrote it knows. */
function fixedNeighbour(kernel: Reader, way: Egress, { dev, via }: NextHop): Misroute[] {
  const next = via ?? way.address;
  return kernel
    .peerEntries(way.netns, dev)
    .neighbours.filter(({ ip, mac }) => ip === next && (!isIPv4(ip) || mac !== macOf(ip)))
    .map(({ ip, mac }) => ({ ...way, neighbour: `${ip} dev ${dev} lladdr ${mac}` }));
}

/** The devices to the outside, or all, on which somebody turned the family off. */
function withoutIpv6(kernel: Reader, netns: Netns, links: readonly Link[]): string[] {
  const devices = links.filter(({ name }) => name !== 'lo' && !isContainerBridge(name));
  const isOff = (name: string) =>
    kernel.sysctl(netns, `net/ipv6/conf/${name}/disable_ipv6`) === '1';
  const off = devices.flatMap(({ master, name }) => (master ? [] : [name])).filter(isOff);
  // `all` only remembers what was written last: devices may have been turned on since.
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
 * Of the device, and on hosts of the one to the balancer. Strict filters do no harm there, where answers take
 * the way of the questions.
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
    // Names of devices may have dots.
    const path = key.replace(/^net\.ipv4\.conf\.(.*)\.(\w+)$/, 'net/ipv4/conf/$1/$2');
    return kernel.sysctl(netns, path) === value;
  });
}
