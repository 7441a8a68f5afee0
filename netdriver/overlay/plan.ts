import { overlayMtu } from '../../common/cluster/overlay-mtu.ts';
import { isOrdinal } from '../../common/net/dual-stack.ts';
import { addressesOf } from '../base/dual-stack.ts';
import { contains, ipOf, macOf, prefixOf } from '../base/ipv4.ts';
import type { NetworkConfig, SubnetConfig } from '../base/types.ts';
import type { Link, LinkOp, Netns } from '../kernel/types.ts';
import { PREFIXES, prefixesOf, type Tunnel } from './tunnels.ts';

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

/** What determines the devices of a network. */
export type Topology = Pick<NetworkConfig, 'subnets' | 'encryptionStage'> & {
  readonly ingress?: boolean;
};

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

/** The bridge of the n-th segment of a network, and the VXLAN device that sends. */
export function deviceNames(index: number, network: Topology): { bridge: string; vxlan: string } {
  return { bridge: bridgeName(index), vxlan: `${prefixesOf(network)[0]}${index}` };
}

function bridgeName(index: number): string {
  return `br${index}`;
}

/** The VXLAN devices that the n-th segment may have at its stage or an adjacent one. */
export function vxlanNames(index: number, { encryptionStage }: Topology): string[] {
  return (encryptionStage ? PREFIXES : PREFIXES.slice(0, 1)).map((prefix) => `${prefix}${index}`);
}

/** Which subnet an address belongs to, -1 for none. */
export function subnetIndexOf(network: Pick<NetworkConfig, 'subnets'>, ip: string): number {
  return network.subnets.findIndex((subnet) => contains(subnet.subnet, ip));
}

/** Inside the overlay's namespace, before the VXLAN devices come. */
export function bridgeOps(network: NetworkConfig): LinkOp[] {
  return segmentsOf(network).flatMap((subnet, index): LinkOp[] => {
    const bridge = bridgeName(index);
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

/** In the tunnel's `outside` namespace, so that the UDP sockets stay there. */
export function vxlanOps(network: NetworkConfig, netns: Netns, tunnel: Tunnel): VxlanOp[] {
  return segmentsOf(network).map((subnet, index) => ({
    op: 'add-vxlan',
    name: `${tunnel.prefix}${index}`,
    netns,
    vni: vniOf(subnet),
    port: tunnel.port,
    mtu: overlayMtu(network),
    ...(network.isOverIpv6 ? { isIpv6: true } : {}),
  }));
}

/** Inside the overlay's namespace, once all devices are there. */
export function joinBridgeOps(network: NetworkConfig): LinkOp[] {
  return segmentsOf(network).flatMap((_, index) =>
    prefixesOf(network).map((prefix, at): LinkOp => {
      const port = { master: bridgeName(index), isolated: false, up: true };
      const link = { name: `${prefix}${index}`, mtu: overlayMtu(network), ...port };
      return { op: 'set-link', ...link, ...(at > 0 && { receivesOnly: true }) };
    }),
  );
}

/** Inside the overlay's namespace; the container's end is still down afterwards. */
export function attachOps(network: NetworkConfig, endpoint: LocalEndpoint): LinkOp[] {
  const index = segmentIndexOf(network, ipOf(endpoint.address));
  return [
    {
      op: 'add-veth',
      name: `${portPrefix(index)}%d`,
      master: bridgeName(index),
      mtu: overlayMtu(network),
      peer: { name: endpoint.ifname, netns: endpoint.netns, mac: endpoint.mac },
    },
  ];
}

/** Keeps `ports` as `attachOps` made them: one that lost its bridge is named for it. */
export function portOps(network: NetworkConfig, ports: readonly Link[]): LinkOp[] {
  return ports.map(({ name, master }) => {
    const index = network.subnets.findLastIndex((_, i) => name.startsWith(portPrefix(i)));
    const joined = master === 0 ? { master: bridgeName(index) } : {};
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
