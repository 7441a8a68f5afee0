import { isIP } from 'node:net';
import { isPort } from './port.ts';

/** Parses `1.2.3.4:7946` or `[2001:db8::1]:7946`; undefined for anything else, including host names. */
export function parseIpPort(text: string): { ip: string; port: number } | undefined {
  const match = /^(?:\[([0-9a-f:.]+)\]|([0-9.]+)):([0-9]{1,5})$/i.exec(text);
  const ip = match?.[1] ?? match?.[2] ?? '';
  const port = Number(match?.[3]);
  if (isIP(ip) !== (match?.[1] === undefined ? 4 : 6)) return undefined;
  return isPort(port) ? { ip, port } : undefined;
}

/** The host of `host:port`, without IPv6 brackets; '' for ''. */
export function hostOf(address: string): string {
  const end = address.lastIndexOf(':');
  return (end < 0 ? address : address.slice(0, end)).replace(/^\[|\]$/g, '');
}

/** Joins an address and a port, with brackets for IPv6. */
export function withPort(ip: string, port: number): string {
  return ip.includes(':') ? `[${ip}]:${port}` : `${ip}:${port}`;
}

/** `::1` for `[::1]`; any other host is unchanged. */
export function withoutBrackets(host: string): string {
  return host.replace(/^\[(.*)\]$/, '$1');
}
