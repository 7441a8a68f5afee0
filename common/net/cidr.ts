import { isIPv6 } from 'node:net';
import ipaddr from 'ipaddr.js';
import { formatIpv4, parseIpv4 } from './ipv4.ts';

/** An address as a number, for arithmetic. */
export interface Ip {
  readonly family: 4 | 6;
  readonly value: bigint;
}

/** All addresses from `first` to `last`, which share their first `prefix` bits. */
export interface Subnet {
  readonly family: 4 | 6;
  readonly first: bigint;
  readonly last: bigint;
  readonly prefix: number;
}

/** Precomputed: bigint shifts are slow, and the network driver needs a subnet size per endpoint. */
const POWERS_OF_TWO = Array.from({ length: 129 }, (_, bits) => 1n << BigInt(bits));

/** Undefined unless `text` is a plain IPv4 or IPv6 address. */
export function parseIp(text: string): Ip | undefined {
  const ipv4 = parseIpv4(text);
  if (ipv4 !== undefined) return { family: 4, value: BigInt(ipv4) };
  // Node.js accepts zone names that ipaddr.js throws on.
  if (!isIPv6(text) || (text.includes('%') && !ipaddr.IPv6.isValid(text))) return undefined;
  const bytes = Buffer.from(ipaddr.IPv6.parse(text).toByteArray());
  return { family: 6, value: BigInt(`0x${bytes.toString('hex')}`) };
}

export function formatIp({ family, value }: Ip): string {
  if (family === 4) return formatIpv4(Number(value));
  return formatIpv6(value.toString(16).padStart(32, '0'));
}

/** The RFC 5952 form of 32 hexadecimal digits. ipaddr.js is ten times slower, and each veth has an address. */
export function formatIpv6(hex: string): string {
  const text = `:${hex.replace(/..../g, (group) => `${Number.parseInt(group, 16).toString(16)}:`)}`;
  const runs: string[] = text.match(/(:0){2,}:/g) ?? [];
  const longest = runs.reduce((best, run) => (run.length > best.length ? run : best), '');
  return (longest ? text.replace(longest, '::') : text).replace(/^:(?!:)|(?<!:):$/g, '');
}

/** Undefined unless `text` is `<address>/<prefix>`; bits after the prefix are cleared. */
export function parseSubnet(text: string): Subnet | undefined {
  const [address = '', length = '', ...more] = text.split('/');
  const ip = parseIp(address);
  const prefix = Number(length);
  if (!ip || more.length > 0 || !/^\d+$/.test(length) || prefix > bitsOf(ip.family)) {
    return undefined;
  }
  return subnetAt(ip, prefix);
}

/** A subnet together with the address as it was written, host bits included. */
export interface Cidr extends Subnet {
  readonly address: Ip;
}

/** `parseSubnet` for API input: keeps the host bits, and allows a prefix length of three digits at most. */
export function parseCidr(text: string): Cidr | undefined {
  const [written = '', length = ''] = text.split('/');
  const [address, subnet] = [parseIp(written), parseSubnet(text)];
  return address && subnet && length.length <= 3 ? { ...subnet, address } : undefined;
}

/** The subnet with prefix length `prefix` that contains the address. */
export function subnetAt({ family, value }: Ip, prefix: number): Subnet {
  const size = subnetSize(family, prefix);
  const first = value - (value % size);
  return { family, first, last: first + size - 1n, prefix };
}

export function formatSubnet({ family, first, prefix }: Subnet): string {
  return `${formatIp({ family, value: first })}/${prefix}`;
}

/** Number of addresses. */
export function subnetSize(family: 4 | 6, prefix: number): bigint {
  const hostBits = bitsOf(family) - prefix;
  return POWERS_OF_TWO[hostBits] ?? 1n << BigInt(hostBits);
}

export function overlaps(a: Subnet, b: Subnet): boolean {
  return a.family === b.family && a.first <= b.last && b.first <= a.last;
}

export function contains(subnet: Subnet, ip: Ip): boolean {
  return subnet.family === ip.family && subnet.first <= ip.value && ip.value <= subnet.last;
}

function bitsOf(family: 4 | 6): number {
  return family === 4 ? 32 : 128;
}
