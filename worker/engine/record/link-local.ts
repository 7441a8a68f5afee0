import { formatIp, parseIp } from '../../../common/net/cidr.ts';

/** The interface address (CIDR) for a link-local IP, with Docker's prefix length; undefined for other text. */
export function linkLocalCidr(text: string): string | undefined {
  const ip = text.includes('%') ? undefined : parseIp(text);
  const address = ip ? formatIp(ip) : '';
  if (address.startsWith('169.254.')) return `${address}/16`;
  return /^fe[89ab][0-9a-f]:/.test(address) ? `${address}/64` : undefined;
}
