import { SwarmError } from '../../common/base/errors.ts';
import * as cidr from '../../common/net/cidr.ts';
import { canonicalIpv6 } from '../../common/net/dual-stack.ts';
import { type EndpointAddresses, ipv4For, ipv6For } from '../base/dual-stack.ts';
import { contains, ipOf } from '../base/ipv4.ts';
import type { NetworkConfig, SubnetConfig } from '../base/types.ts';
import { nextFreeAddress } from './pools.ts';

type Network = Pick<NetworkConfig, 'name' | 'subnets'>;
type Ipv6Subnet = NonNullable<SubnetConfig['ipv6']>;

/**
 * Allocates a bridge endpoint's addresses: those `wanted`, and free ones for the rest. The two
 * families get the same offset in their subnets where possible; the result has `ipv6Address`
 * only where not. Throws for an address that is taken or outside the network, and on exhaustion.
 */
export function allocateAddresses(
  network: Network,
  others: readonly EndpointAddresses[],
  wanted: EndpointAddresses,
): { address: string; ipv6Address?: string } {
  const pool = network.subnets[0]?.ipv6;
  if (!pool) {
    if (wanted.ipv6Address) throw outsideNetwork(wanted.ipv6Address);
    return { address: allocateIpv4(network, others, wanted.address) };
  }
  const unpaired = new Set([
    ...[pool.subnet, pool.gateway, ...Object.values(pool.reserved ?? {})].map((one) =>
      canonicalIpv6(ipOf(one)),
    ),
    ...others.flatMap((one) => one.ipv6Address ?? []),
  ]);
  // By IPv4, because deriving every endpoint's IPv6 address is slow.
  const pairs = new Set(others.flatMap((one) => (one.ipv6Address ? [] : ipOf(one.address))));
  const isUsed = (ipv6: string) => unpaired.has(ipv6) || pairs.has(ipv4For(network, ipv6) ?? '');
  const fixed = wanted.ipv6Address && canonicalIpv6(wanted.ipv6Address);
  if (fixed && !isIn(pool.subnet, fixed)) throw outsideNetwork(fixed);
  if (fixed && isUsed(fixed)) throw inUse(fixed);
  const address = allocateIpv4(network, others, wanted.address, fixed && ipv4For(network, fixed));
  const paired = ipv6For(network, address);
  const isUsable = paired && !unpaired.has(paired) && isIn(pool.range ?? pool.subnet, paired);
  const ipv6Address = fixed || (isUsable ? paired : nextFreeIpv6(pool, isUsed));
  if (!ipv6Address) throw exhausted(network, `addresses of ${pool.range ?? pool.subnet}`);
  return ipv6Address === paired ? { address } : { address, ipv6Address };
}

function allocateIpv4(
  network: Network,
  others: readonly EndpointAddresses[],
  wanted: string,
  preferred?: string,
): string {
  const used = new Set(others.map(({ address }) => ipOf(address)));
  for (const { gateway, reserved = {} } of network.subnets) {
    for (const ip of [gateway, ...Object.values(reserved)]) used.add(ipOf(ip));
  }
  if (wanted) {
    const ip = ipOf(wanted);
    if (!network.subnets.some(({ subnet }) => contains(subnet, ip))) throw outsideNetwork(ip);
    if (used.has(ip)) throw inUse(ip);
    return ip;
  }
  for (const { ipv6, range, subnet } of network.subnets) {
    const gatewayPair = ipv6 && ipv4For(network, ipv6.gateway);
    if (gatewayPair) used.add(gatewayPair);
    const ip =
      (preferred && nextFreeAddress(subnet, used, `${preferred}/32`)) ||
      nextFreeAddress(subnet, used, range);
    if (ip) return ip;
  }
  throw exhausted(network, `${used.size} addresses`);
}

function nextFreeIpv6(pool: Ipv6Subnet, isUsed: (ipv6: string) => boolean): string | undefined {
  const { first = 1n, last = 0n } = cidr.parseSubnet(pool.range ?? pool.subnet) ?? {};
  for (let value = first; value <= last; value++) {
    const address = cidr.formatIp({ family: 6, value });
    if (!isUsed(address)) return address;
  }
  return undefined;
}

function isIn(subnet: string, address: string): boolean {
  const [range, ip] = [cidr.parseSubnet(subnet), cidr.parseIp(address)];
  return range !== undefined && ip !== undefined && cidr.contains(range, ip);
}

function outsideNetwork(address: string): SwarmError {
  const message = `no configured subnet or ip-range contain the IP address ${address}`;
  return new SwarmError('SWM_INVALID_ARGUMENT', message);
}

function inUse(address: string): SwarmError {
  return new SwarmError('SWM_CONFLICT', `Address already in use: ${address}`);
}

function exhausted({ name }: Network, which: string): SwarmError {
  return new SwarmError('SWM_RESOURCE_EXHAUSTED', `no available addresses on network ${name}`, {
    hint: `All ${which} are in use; use a larger subnet or ip-range.`,
  });
}
