import { isIPv4, isIPv6 } from 'node:net';
import { isDeviceName } from '../../../common/docker/networks/network-options.ts';
import { PORT_MAX } from '../../../common/net/port.ts';
import { KernelError } from '../errors.ts';
import type { L4Protocol } from '../l4-protocol.ts';
import { ipBytes } from '../netlink/message.ts';

declare const checked: unique symbol;

/**
 * Injection-safe nft input: literals of this program, plus data validated by the functions below. Input from
 * containers, network options or other nodes can never add a statement. The validators throw a KernelError
 * with EINVAL.
 */
export type RuleText = string & { readonly [checked]: true };

const WORD = /^[\w.-]+$/;
const WORDS = /^[\w.:@+"/-]+( [\w.:@+"/-]+)*$/;
const PROTOCOLS: readonly string[] = ['tcp', 'udp', 'sctp'] satisfies L4Protocol[];
const PREFIX_MAX = 32;
const IPV6_PREFIX_MAX = 128;

/** As in rule`ip daddr ${address(ip)} tcp dport ${port(80)} accept`. */
export function rule(words: TemplateStringsArray, ...values: (RuleText | number)[]): RuleText {
  let text = words[0] ?? '';
  // Ten times as fast as String.raw, for networks with thousands of tasks.
  for (let i = 0; i < values.length; i++) text += `${values[i]}${words[i + 1]}`;
  return text as RuleText;
}

export function joined(texts: readonly RuleText[], separator: string): RuleText {
  return texts.join(separator) as RuleText;
}

/** An IPv4 address. */
export function address(text: string): RuleText {
  return checkedText(isIPv4(text), text, 'an IPv4 address');
}

/** An IPv6 address without a zone. */
export function ipv6Address(text: string): RuleText {
  return checkedText(isIPv6(text) && !text.includes('%'), text, 'an IPv6 address');
}

/** An IPv6 address as a number, for comparison with raw payload bytes. */
export function ipv6Number(text: string): RuleText {
  return rule`0x${word(ipBytes(ipv6Address(text)).toString('hex'))}`;
}

/** An IPv4 subnet in CIDR notation. */
export function subnet(text: string): RuleText {
  const [ip = '', prefix = '', ...rest] = text.split('/');
  const isPrefix = /^\d{1,2}$/.test(prefix) && Number(prefix) <= PREFIX_MAX;
  return checkedText(isIPv4(ip) && isPrefix && rest.length === 0, text, 'an IPv4 subnet');
}

/** An IPv6 subnet in CIDR notation. */
export function ipv6Subnet(text: string): RuleText {
  const [ip = '', prefix = '', ...rest] = text.split('/');
  const isPrefix = /^\d{1,3}$/.test(prefix) && Number(prefix) <= IPV6_PREFIX_MAX;
  const isRight = isIPv6(ip) && !ip.includes('%') && isPrefix && rest.length === 0;
  return checkedText(isRight, text, 'an IPv6 subnet');
}

/** A MAC address: `02:42:0a:00:01:05`. */
export function hardwareAddress(text: string): RuleText {
  return checkedText(/^([0-9a-f]{2}:){5}[0-9a-f]{2}$/.test(text), text, 'a MAC address');
}

export function port(value: number): RuleText {
  const isPort = Number.isInteger(value) && value >= 0 && value <= PORT_MAX;
  return checkedText(isPort, String(value), 'a port');
}

/** A single port or an inclusive range. */
export function portRange(first: number, last = first): RuleText {
  return first === last ? port(first) : rule`${port(first)}-${port(last)}`;
}

export function protocol(name: L4Protocol): RuleText {
  return checkedText(PROTOCOLS.includes(name), name, 'a protocol that has ports');
}

/** An interface name, quoted for nft. */
export function device(name: string): RuleText {
  return rule`"${checkedText(isDeviceName(name), name, 'the name of a network device')}"`;
}

/** The name of a table, a map or a chain. */
export function word(text: string): RuleText {
  return checkedText(WORD.test(text), text, 'a name in a ruleset');
}

/** An element key: validated parts, stored as a plain string in a record. */
export function words(text: string): RuleText {
  return checkedText(WORDS.test(text), text, 'an element of a map');
}

function checkedText(isRight: boolean, text: string, what: string): RuleText {
  if (isRight) return text as RuleText;
  throw new KernelError('EINVAL', `${JSON.stringify(text)} is not ${what}`);
}

/** Per table family: the rule syntax for addresses, address and port, subnets, and the address type. */
export const FAMILIES = {
  ip: {
    ip: word('ip'),
    address,
    socket: (ip: string, at: RuleText) => rule`${address(ip)}${at}`,
    subnet,
    type: rule`ipv4_addr`,
  },
  ip6: {
    ip: word('ip6'),
    address: ipv6Address,
    socket: (ip: string, at: RuleText) => (at ? rule`[${ipv6Address(ip)}]${at}` : ipv6Address(ip)),
    subnet: ipv6Subnet,
    type: rule`ipv6_addr`,
  },
} as const;

export type Family = keyof typeof FAMILIES;

/**
 * Protocol and port as the key of an interval set. `meta l4proto` cannot be used: nft 1.0.6 emits a byte swap
 * of its single byte, which Linux 7.3 rejects (`test/compat/upstream/nft-swaps-a-single-byte.sh`).
 */
export const PORT_IN_RANGES = rule`ct protocol . th dport`;
