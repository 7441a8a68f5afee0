import { isIP } from 'node:net';
import { invalid } from '../../../common/base/errors.ts';
import { canonicalIpv6 } from '../../../common/net/dual-stack.ts';
import { isPort, PORT_MAX } from '../../../common/net/port.ts';
import type { TracedFamily, TracedProtocol } from '../../../netdriver/index.ts';

/** The destination of a trace, as the user wrote it. */
export interface Target {
  /** '' for `:PORT`. */
  readonly name: string;
  /** 0 if no port was given. */
  readonly port: number;
  readonly protocol: TracedProtocol;
  /** The IP version. */
  readonly family: TracedFamily;
}

/**
 * Parses `NAME`, `NAME:PORT` or `:PORT`, with an optional `/tcp` or `/udp`. An IPv6 address with a
 * port needs brackets.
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
    throw invalid(
      `invalid destination "${text}": expected NAME:PORT, or [fd00::1]:80 for an IPv6 address`,
    );
  }
  if (wanted === 6 && isIP(name) === 4) throw invalid(`${name} is not an IPv6 address`);
  if (digits !== undefined && !isPort(port)) {
    throw invalid(`invalid port ${digits}: must be between 1 and ${PORT_MAX}`);
  }
  if (!name && !port) throw invalid('a destination is required: NAME, NAME:PORT or :PORT');
  return { name, port, protocol: (named as TracedProtocol | undefined) ?? protocol, family };
}

export function portText({ port, protocol }: Pick<Target, 'port' | 'protocol'>): string {
  return `${port}/${protocol}`;
}
