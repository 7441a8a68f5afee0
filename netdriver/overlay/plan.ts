import { encryptionOf } from '../../common/docker/network-options.ts';
import { outerPort } from '../../common/net/data-path-ports.ts';
import { isOrdinal } from '../../common/net/dual-stack.ts';
import { overlayMtu } from '../../common/net/overlay-mtu.ts';
import { addressesOf } from '../base/dual-stack.ts';
import { contains, ipOf, macOf, prefixOf } from '../base/ipv4.ts';
import { WIREGUARD_NETNS } from '../base/names.ts';
import { HOST, type Link, type LinkOp, type Netns } from '../kernel/types.ts';
import type { NetworkConfig, SubnetConfig } from '../types.ts';

/** One end of a pair of devices: the other one is a port of the overlay's bridge. */
export interface LocalEndpoint {
  readonly id: string;
  /** CIDR. */
  readonly address: string;
  readonly mac: string;
  /** The manager's SignedGrant in base64. */
  readonly grant: string;
  readonly netns: Netns;
  readonly ifname: string;
  /** Balancers have none. */
  readonly containerName?: string;
  /** `address` is the subnet that it is on, and it has none there itself. */
  readonly isBare?: true;
  /**
   * It may send with any address: a balancer has those of services, and who configures its own network
   * may route, or take over an address as VRRP does.
   */
  readonly speaksForOthers: boolean;
}

export type VxlanOp = LinkOp & { op: 'add-vxlan' };

/** `network` as it is where this node has `dataPathAddr`; other drivers have no data path. */
export function onDataPath(network: NetworkConfig, dataPathAddr: string): NetworkConfig {
  const { isOverIpv6: _, ...rest } = network;
  const isOverIpv6 = network.driver === 'overlay' && dataPathAddr.includes(':');
  return isOverIpv6 ? { ...rest, isOverIpv6 } : rest;
}

/**
 * Networks encrypted by ESP have a port of their own. So policies of IPsec, which know ports but no VNIs, see to
 * it that nothing of theirs leaves or comes in clear, whatever firewalls do to each other's rules.
 */
export function vxlanPort(network: Pick<NetworkConfig, 'options'>, dataPathPort: number): number {
  return encryptionOf(network.options) === 'esp' ? outerPort('esp', dataPathPort) : dataPathPort;
}

/**
 * The namespace of the UDP sockets. That for WireGuard has no other way out than its device, so that nothing
 * leaves or comes in clear there.
 */
export function vxlanNetns(network: Pick<NetworkConfig, 'options'>): Netns {
  return encryptionOf(network.options) === 'wireguard' ? WIREGUARD_NETNS : HOST;
}

/** What determines the devices of a network. */
export type Topology = Pick<NetworkConfig, 'subnets'> & { readonly ingress?: boolean };

/**
 * A segment is a bridge with its VXLAN device. Each subnet has one, but those of the ingress network share the
 * first: tasks identify the entry node by its MAC address, which routing would replace.
 */
export function segmentsOf({ ingress, subnets }: Topology): readonly SubnetConfig[] {
  return ingress ? subnets.slice(0, 1) : subnets;
}

export function segmentIndexOf(network: Topology, ip: string): number {
  return network.ingress ? 0 : subnetIndexOf(network, ip);
}

/** Subnets are only ever appended, so the longer list is the newer. */
export function isEnlarged(old: Topology, next: Topology): boolean {
  return next.subnets.length > old.subnets.length;
}

/** Devices of the n-th segment of a network. */
export function deviceNames(index: number): { bridge: string; vxlan: string } {
  return { bridge: `br${index}`, vxlan: `vxlan${index}` };
}

/** Which subnet an address belongs to, -1 for none. */
export function subnetIndexOf(network: Pick<NetworkConfig, 'subnets'>, ip: string): number {
  return network.subnets.findIndex((subnet) => contains(subnet.subnet, ip));
}

/** Inside the overlay's namespace, before the VXLAN devices come. */
export function bridgeOps(network: NetworkConfig): LinkOp[] {
  return segmentsOf(network).flatMap((subnet, index): LinkOp[] => {
    const { bridge } = deviceNames(index);
    const gateway = `${ipOf(subnet.gateway)}/${prefixOf(subnet.subnet)}`;
    return [
      { op: 'add-bridge', name: bridge, mac: macOf(ipOf(gateway)) },
      { op: 'set-link', name: bridge, mtu: overlayMtu(network) },
      ...(isOrdinal(gateway)
        ? []
        : [{ op: 'add-address', dev: bridge, address: gateway } as const]),
      ...ipv6Gateway(subnet, bridge),
    ];
  });
}

function ipv6Gateway({ ipv6 }: SubnetConfig, dev: string): LinkOp[] {
  if (!ipv6) return [];
  const [, prefix] = ipv6.subnet.split('/');
  return [{ op: 'add-address', dev, address: `${ipv6.gateway}/${prefix}` }];
}

/** In `vxlanNetns`, so that the UDP sockets stay there. */
export function vxlanOps(network: NetworkConfig, netns: Netns, port: number): VxlanOp[] {
  return segmentsOf(network).map((subnet, index) => ({
    op: 'add-vxlan',
    name: deviceNames(index).vxlan,
    netns,
    vni: vniOf(subnet),
    port,
    mtu: overlayMtu(network),
    ...(network.isOverIpv6 ? { isIpv6: true } : {}),
  }));
}

/** Inside the overlay's namespace, once all devices are there. */
export function joinBridgeOps(network: NetworkConfig): LinkOp[] {
  return segmentsOf(network).map((_, index) => {
    const { bridge, vxlan } = deviceNames(index);
    const port = { master: bridge, isolated: false, up: true };
    return { op: 'set-link', name: vxlan, mtu: overlayMtu(network), ...port };
  });
}

/** Inside the overlay's namespace; the container's end is still down afterwards. */
export function attachOps(network: NetworkConfig, endpoint: LocalEndpoint): LinkOp[] {
  const index = segmentIndexOf(network, ipOf(endpoint.address));
  return [
    {
      op: 'add-veth',
      name: `${portPrefix(index)}%d`,
      master: deviceNames(index).bridge,
      mtu: overlayMtu(network),
      peer: { name: endpoint.ifname, netns: endpoint.netns, mac: endpoint.mac },
    },
  ];
}

/** Keeps `ports` as `attachOps` made them: one that lost its bridge is named for it. */
export function portOps(network: NetworkConfig, ports: readonly Link[]): LinkOp[] {
  return ports.map(({ name, master }) => {
    const index = network.subnets.findLastIndex((_, i) => name.startsWith(portPrefix(i)));
    const joined = master === 0 ? { master: deviceNames(index).bridge } : {};
    return { op: 'set-link', name, mtu: overlayMtu(network), up: true, isolated: false, ...joined };
  });
}

/** Inside the container's namespace: the other segments of the network lie behind the gateway. */
export function configureOps(
  network: NetworkConfig,
  { address, mac, ifname, isBare }: Pick<LocalEndpoint, 'address' | 'mac' | 'ifname' | 'isBare'>,
): LinkOp[] {
  if (isBare) return [{ op: 'set-link', name: ifname, mac, up: true }];
  const own = subnetIndexOf(network, ipOf(address));
  const routesTo = routesThrough(network.subnets[own]);
  return [
    ...addressesOf(network, address).map(
      (one): LinkOp => ({ op: 'add-address', dev: ifname, address: one }),
    ),
    { op: 'set-link', name: ifname, mac, up: true },
    ...network.subnets
      .filter((_, index) => index !== own)
      .flatMap(routesTo)
      .map(
        ({ to, via }): LinkOp => ({
          op: 'set-route',
          to,
          ...(network.ingress ? {} : { via }),
          dev: ifname,
        }),
      ),
  ];
}

/** The routes to another subnet, of the families that both have. */
function routesThrough(own: SubnetConfig | undefined) {
  return ({ subnet, ipv6 }: SubnetConfig): { to: string; via: string }[] => [
    ...(isOrdinal(subnet) ? [] : [{ to: subnet, via: ipOf(own?.gateway ?? '') }]),
    ...(ipv6 && own?.ipv6 ? [{ to: ipv6.subnet, via: own.ipv6.gateway }] : []),
  ];
}

/** Ports of the first subnet are veth0, veth1, …; those of the second veth-1-0 and so on. */
function portPrefix(index: number): string {
  return index === 0 ? 'veth' : `veth-${index}-`;
}

function vniOf(subnet: SubnetConfig): number {
  if (!subnet.vni) throw new RangeError(`the overlay subnet ${subnet.subnet} has no VNI`);
  return subnet.vni;
}
