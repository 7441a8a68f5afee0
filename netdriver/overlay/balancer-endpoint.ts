import { createHash } from 'node:crypto';
import { EndpointRecord } from '../../proto/gen/swarm/gossip.ts';
import { ipv4For } from '../base/dual-stack.ts';
import { ipOf, macOf } from '../base/ipv4.ts';
import { balancerEndpoint, balancerNetns, INGRESS_ENDPOINT, INGRESS_NETNS } from '../base/names.ts';
import type { NetworkConfig } from '../base/types.ts';
import type { Netns } from '../kernel/types.ts';
import { type LocalEndpoint, subnetIndexOf } from './plan.ts';

const DEVICE = 'eth0';

/** This node's balancer address on an overlay, as the manager allocated it. */
export interface OverlayAttachment {
  readonly network: NetworkConfig;
  /** CIDR. */
  readonly address: string;
  /** The manager's SignedGrant in base64. */
  readonly grant: string;
}

export function balancerNetnsOf(network: NetworkConfig): Netns {
  return network.ingress ? INGRESS_NETNS : balancerNetns(network.id);
}

/** What others on the network see of it. */
export function balancerName({ ingress, name }: Pick<NetworkConfig, 'ingress' | 'name'>): string {
  return ingress ? INGRESS_ENDPOINT : balancerEndpoint(name);
}

/** The same id after a restart, so that the row is the same row. */
export function balancerEndpointOf({ network, address, grant }: OverlayAttachment): LocalEndpoint {
  const id = createHash('sha256').update(`balancer ${network.id} ${address}`).digest('hex');
  const netns = balancerNetnsOf(network);
  const mac = macOf(ipOf(address));
  return { id, address, mac, grant, netns, ifname: DEVICE, speaksForOthers: true };
}

/**
 * Further ends of a balancer, one on each other subnet of its network: there it answers for the virtual
 * addresses of that subnet. What it sends leaves by the one that has its own address. Published ports are
 * asked for from outside.
 */
export function balancerInterfaces(
  network: NetworkConfig,
  endpoint: LocalEndpoint,
): LocalEndpoint[] {
  if (network.ingress) return [];
  const device = balancerDevices(network, endpoint.address);
  return network.subnets
    .map(({ subnet }) => ({ ...endpoint, address: subnet, ifname: device(ipOf(subnet)) }))
    .filter(({ ifname }) => ifname !== DEVICE)
    .map((leg) => ({ ...leg, isBare: true }));
}

/** By which device a balancer with this address answers for a virtual address of either family. */
export function balancerDevices(network: NetworkConfig, own: string): (address: string) => string {
  const ownIndex = subnetIndexOf(network, ipOf(own));
  return (address) => {
    const ipv4 = address.includes(':') ? ipv4For(network, address) : address;
    const index = ipv4 ? subnetIndexOf(network, ipv4) : ownIndex;
    return network.ingress || index < 0 || index === ownIndex ? DEVICE : `eth${index + 1}`;
  };
}

/** The balancer is an endpoint like others, without a task. */
export function balancerEntry(network: NetworkConfig, { grant }: LocalEndpoint): Uint8Array {
  const record = { grant: Buffer.from(grant, 'base64'), name: balancerName(network) };
  return EndpointRecord.encode(EndpointRecord.fromPartial(record)).finish();
}
