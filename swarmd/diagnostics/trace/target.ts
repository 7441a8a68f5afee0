import { isIP } from 'node:net';
import { canonicalIpv6 } from '../../../common/net/dual-stack.ts';
import type { TracedFamily, TracedProtocol } from '../../../netdriver/index.ts';
import { badRequest } from '../../api/http/errors.ts';

/** What packets are to reach, as a user names it. */
export interface Target {
  /** '' for a port alone. */
  readonly name: string;
  /** 0 when none was named. */
  readonly port: number;
  readonly protocol: TracedProtocol;
  /** Of IP. */
  readonly family: TracedFamily;
}

const PORT_MAX = 65_535;

/**
 * From `NAME`, `NAME:PORT` or `:PORT`, which may end in `/tcp` or `/udp`. An IPv6 address with a port is in
 * brackets.
 */
export function parseTarget(
  text: string,
  protocol: TracedProtocol,
  wanted: TracedFamily = 4,
): Target {
  const whole = isIP(text) === 6 ? `[${text}]` : text;
  const [, found = '', digits, named] = /^(.*?)(?::(\d+)(?:\/(tcp|udp))?)?$/.exec(whole) ?? [];
  const port = Number(digits ?? 0);
  const ipv6 = /^\[(.*)\]$/.exec(found)?.[1] ?? '';
  const name = isIP(ipv6) === 6 ? canonicalIpv6(ipv6) : found;
  const family = isIP(name) === 6 ? 6 : wanted;
  if (name.includes(':') && isIP(name) === 0) {
    throw badRequest(`"${text}" is no NAME:PORT; one with an IPv6 address is as [fd00::1]:80`);
  }
  if (wanted === 6 && isIP(name) === 4) throw badRequest(`${name} is no address of IPv6`);
  if (digits !== undefined && (port === 0 || port > PORT_MAX)) {
    throw badRequest(`there is no port ${digits}: they go from 1 to ${PORT_MAX}`);
  }
  if (!name && !port) throw badRequest('say what is to be reached: a NAME, NAME:PORT or :PORT');
  return { name, port, protocol: (named as TracedProtocol | undefined) ?? protocol, family };
}

export function portText({ port, protocol }: Pick<Target, 'port' | 'protocol'>): string {
  return `${port}/${protocol}`;
}
