import { createHash } from 'node:crypto';
import {
  canonicalIpv6,
  isOrdinal,
  ordinalOf,
  ordinalsOf,
  pairedIpv4Of,
  pairedIpv6Of,
} from '../../common/net/dual-stack.ts';
import { contains, ipOf, prefixOf } from './ipv4.ts';
import type { NetworkConfig, SubnetConfig } from './types.ts';

type Subnets = Pick<NetworkConfig, 'subnets'>;

/** The IPv6 address (CIDR) paired with an IPv4 address; undefined on a single-stack network. */
function ipv6CidrFor({ subnets }: Subnets, ipv4: string): string | undefined {
  for (const { ipv6, subnet } of subnets) {
    if (!ipv6 || !contains(subnet, ipv4)) continue;
    const paired = pairedIpv6Of(ipv4, { ipv4: subnet, ipv6: ipv6.subnet });
    return `${paired}/${ipv6.subnet.split('/')[1]}`;
  }
  return undefined;
}

/** The same without the prefix. */
export function ipv6For(network: Subnets, ipv4: string): string | undefined {
  return ipv6CidrFor(network, ipv4)?.split('/')[0];
}

/** The IPv4 address paired with an IPv6 address. */
export function ipv4For({ subnets }: Subnets, ipv6: string): string | undefined {
  for (const { ipv6: own, subnet } of subnets) {
    const ipv4 = own && pairedIpv4Of(ipv6, { ipv4: subnet, ipv6: own.subnet });
    if (ipv4) return ipv4;
  }
  return undefined;
}

/** An endpoint's IPv4 address or ordinal (CIDR), and its IPv6 address if that is not the paired one. */
export interface EndpointAddresses {
  readonly address: string;
  readonly ipv6Address?: string | undefined;
}

/** An endpoint's IPv6 address; undefined on an IPv4-only network. */
export function endpointIpv6(network: Subnets, endpoint: EndpointAddresses): string | undefined {
  return endpoint.ipv6Address ?? ipv6For(network, ipOf(endpoint.address));
}

/** An endpoint's interface addresses (CIDR), from its IPv4 address or ordinal. */
export function addressesOf(network: Subnets, address: string, ipv6Address?: string): string[] {
  const paired = ipv6CidrFor(network, ipOf(address));
  const ipv6 = paired && ipv6Address ? `${ipv6Address}/${paired.split('/')[1]}` : paired;
  return [...(isOrdinal(address) ? [] : [address]), ...(ipv6 ? [ipv6] : [])];
}

/** An endpoint's IPv4 address, or its IPv6 address on an IPv6-only network. */
export function primaryAddressOf(network: Subnets, ipv4: string): string {
  return isOrdinal(ipv4) ? (ipv6For(network, ipv4) ?? '') : ipv4;
}

/** The inverse of `addressesOf`; undefined for addresses outside the network. */
export function numberOf(network: Subnets, addresses: readonly string[]): string | undefined {
  const ipv4 = addresses.find((address) => !address.includes(':'));
  const [ipv6 = ''] = addresses;
  if (ipv4 || !ipv6) return ipv4;
  const found = ipv4For(network, ipOf(ipv6));
  const subnet = network.subnets.find((one) => found && contains(one.subnet, found));
  return subnet && `${found}/${prefixOf(subnet.subnet)}`;
}

/** The subnet of an IPv6-only network. */
export function numberedSubnet(ipv6: NonNullable<SubnetConfig['ipv6']>): SubnetConfig {
  const { gateway, range, reserved, subnet } = ipv6;
  const names = Object.entries(reserved ?? {}).flatMap(([name, address]) => {
    const ordinal = ordinalOf(address, subnet);
    return ordinal ? [[name, ordinal] as const] : [];
  });
  const start = range && ordinalOf(ipOf(range), subnet);
  return {
    subnet: ordinalsOf(subnet),
    // A gateway beyond the range of ordinals gets one that no endpoint has.
    gateway: ordinalOf(gateway, subnet) ?? '0.0.0.0',
    ipv6: { ...ipv6, gateway: canonicalIpv6(gateway) },
    ...(range && start ? { range: `${start}/${prefixOf(ordinalsOf(range))}` } : {}),
    ...(reserved ? { reserved: Object.fromEntries(names) } : {}),
  };
}

export function hasIpv6({ subnets }: Subnets): boolean {
  return subnets.some(({ ipv6 }) => ipv6 !== undefined);
}

/**
 * The ingress network on this node: dual-stack if the host is, without involving the managers. If they chose
 * no prefix, a unique local one (RFC 4193) is derived from the network id.
 */
export function meshNetwork<Network extends Pick<NetworkConfig, 'id' | 'ingress' | 'subnets'>>(
  network: Network,
  hostHasIpv6: boolean,
): Network {
  if (!network.ingress) return network;
  if (!hostHasIpv6) return { ...network, subnets: ipv4SubnetsOf(network) };
  const subnets = network.subnets.map((subnet, index) => {
    return { ipv6: prefixFor(subnet, `${network.id} ${index}`), ...subnet };
  });
  return { ...network, subnets };
}

/** The same subnets without IPv6. */
export function ipv4SubnetsOf({ subnets }: Subnets): SubnetConfig[] {
  return subnets.map(({ ipv6: _, ...subnet }) => subnet);
}

function prefixFor(
  { subnet: ipv4, gateway }: SubnetConfig,
  seed: string,
): NonNullable<SubnetConfig['ipv6']> {
  const digest = createHash('sha256').update(seed).digest('hex');
  const ipv6 = `fd${digest.slice(0, 2)}:${digest.slice(2, 6)}:${digest.slice(6, 10)}::/64`;
  return { subnet: ipv6, gateway: pairedIpv6Of(ipOf(gateway), { ipv4, ipv6 }) };
}

/**
 * Sysctls for a device that gets an IPv6 address; other devices have IPv6 disabled. Duplicate address
 * detection is off: the link-local address is unique, and neighbour discovery would wait for it.
 */
export function ipv6Sysctls(device: string): Record<string, string> {
  return {
    [`net/ipv6/conf/${device}/accept_ra`]: '0',
    [`net/ipv6/conf/${device}/accept_dad`]: '0',
    [`net/ipv6/conf/${device}/disable_ipv6`]: '0',
  };
}

/** The EUI-64 link-local address of a MAC address (RFC 4291, appendix A). */
export function linkLocalOf(mac: string): string {
  const [a = 0, b, c, d, e, f] = mac.split(':').map((byte) => Number.parseInt(byte, 16));
  const bytes = [a ^ 2, b, c, 0xff, 0xfe, d, e, f] as number[];
  const group = (at: number) => ((bytes[at] ?? 0) * 256 + (bytes[at + 1] ?? 0)).toString(16);
  return `fe80::${[0, 2, 4, 6].map(group).join(':')}`;
}
