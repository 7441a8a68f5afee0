// Adapts common/net/cidr.ts to the network driver, which keeps IPv4 addresses as text and as
// unsigned 32-bit numbers. Anything that is not IPv4 throws a RangeError.
import * as cidr from '../../common/net/cidr.ts';
import { formatIpv4, parseIpv4 } from '../../common/net/ipv4.ts';

export { formatIpv4 as formatIp, isIpv4 as isIp } from '../../common/net/ipv4.ts';

export interface Cidr {
  /** The address as written, host bits included. */
  readonly ip: number;
  readonly prefix: number;
}

export function parseIp(text: string): number {
  const ip = parseIpv4(text);
  if (ip === undefined) throw new RangeError(`${text} is not an IPv4 address`);
  return ip;
}

/** An address without a prefix length is a /32. */
export function parseCidr(text: string): Cidr {
  const [address = '', prefixText = '32'] = text.split('/');
  const prefix = Number(prefixText);
  if (!/^\d+$/.test(prefixText) || prefix > 32) throw new RangeError(`${text} is not CIDR`);
  return { ip: parseIp(address), prefix };
}

function toSubnet({ ip, prefix }: Cidr): cidr.Subnet {
  return cidr.subnetAt({ family: 4, value: BigInt(ip) }, prefix);
}

/** The lowest and the highest address of a subnet. */
export function bounds(subnet: Cidr): { first: number; last: number } {
  const { first, last } = toSubnet(subnet);
  return { first: Number(first), last: Number(last) };
}

/** The subnet with its host bits cleared, as text. */
export function subnetOf(text: string): string {
  return cidr.formatSubnet(toSubnet(parseCidr(text)));
}

export function contains(subnet: string, ip: string): boolean {
  return cidr.contains(toSubnet(parseCidr(subnet)), { family: 4, value: BigInt(parseIp(ip)) });
}

export function overlaps(a: string, b: string): boolean {
  return cidr.overlaps(toSubnet(parseCidr(a)), toSubnet(parseCidr(b)));
}

/** The address of a CIDR text. */
export function ipOf(text: string): string {
  return text.split('/')[0] ?? '';
}

/** What the kernel treats as local once an interface has `text`: the address, and for IPv4 its broadcast. */
export function localAddressesOf(text: string): string[] {
  return text.includes(':') ? [ipOf(text)] : [ipOf(text), formatIpv4(bounds(parseCidr(text)).last)];
}

export function prefixOf(text: string): number {
  return parseCidr(text).prefix;
}

/** The inverse of `macOf`. */
export function ipOfMac(mac: string): string {
  const bytes = mac.split(':').slice(2);
  return bytes.map((byte) => Number.parseInt(byte, 16)).join('.');
}

/** The hardware address of an endpoint: 02:42 and the four bytes of its IPv4 address. */
export function macOf(ip: string): string {
  const bytes = ip.split('.').map((byte) => Number(byte).toString(16).padStart(2, '0'));
  return ['02', '42', ...bytes].join(':');
}
