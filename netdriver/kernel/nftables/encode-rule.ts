import { VERDICT } from '../netlink/expressions.ts';
import { ipBytes, macBytes, u8, u16be, u32 } from '../netlink/message.ts';
import type { Family } from '../netlink/nftables.ts';
import { expression, valueData, verdictData } from '../netlink/nftables-changes.ts';

// From linux/netfilter/nf_tables.h.
const HEADER = { LINK: 0, NETWORK: 1, TRANSPORT: 2 } as const;
const META = { PROTOCOL: 1, MARK: 3, L4PROTO: 16 } as const;
const CMP = { EQ: 0, NEQ: 1, LTE: 3, GTE: 5 } as const;
const REGISTER = { VERDICT: 0, FIRST: 1, SECOND: 2 } as const;
const NAT_DNAT = 1;
const NAT_HAS_PORT = 2;
const NFPROTO_IPV4 = 2;
const NUMGEN_INC = 0;
const CT_MARK = 3;

const ETHER_TYPE = { IP: 0x0800, ARP: 0x0806 } as const;
export const PROTOCOL = { icmp: 1, tcp: 6, udp: 17, sctp: 132 } as const;
const ICMP_REDIRECT = 5;

type Encoder = (...values: string[]) => Buffer[];

const counterDrop = () => [expression('counter', {}), verdict(VERDICT.DROP)];

type Form = readonly [RegExp, Encoder];

const protocolIs = (name: string) =>
  metaIs(META.L4PROTO, u8(PROTOCOL[name as keyof typeof PROTOCOL]));
const setMark = () => expression('meta', { 2: META.MARK, 3: REGISTER.FIRST });
const immediate = (value: string) =>
  expression('immediate', { 1: REGISTER.FIRST, 2: valueData(u32(Number(value))) });

/** The statements of a load balancer's rules, in either family. */
const BALANCING: readonly Form[] = [
  [/^meta l4proto (tcp)/, protocolIs],
  [
    /^(tcp|udp|sctp) dport (\d+)(?:-(\d+))?/,
    (protocol, first, last) => [
      ...protocolIs(protocol),
      ...payloadIs(HEADER.TRANSPORT, 2, u16be(Number(first)), last ? CMP.GTE : CMP.EQ),
      ...(last ? [compare(CMP.LTE, u16be(Number(last)))] : []),
    ],
  ],
  [
    /^ct mark set (\d+)/,
    (mark) => [immediate(mark), expression('ct', { 2: CT_MARK, 4: REGISTER.FIRST })],
  ],
  [/^meta mark set (\d+)/, (mark) => [immediate(mark), setMark()]],
  [
    /^meta mark set numgen inc mod (\d+) offset (\d+)/,
    (modulus, offset) => [
      expression('numgen', {
        1: REGISTER.FIRST,
        2: Number(modulus),
        3: NUMGEN_INC,
        4: Number(offset),
      }),
      setMark(),
    ],
  ],
  [/^goto ([\w.-]+)$/, (chain) => [verdict(VERDICT.GOTO, chain)]],
  [/^accept$/, () => [verdict(VERDICT.ACCEPT)]],
];

/**
 * The statements of the rules that change with each task: a container's resolver, its bridge port, and the
 * backend count of a VIP or a published port. Each form matches at the start of the rest of a rule.
 */
const FORMS: Partial<Record<Family, readonly Form[]>> = {
  ip: [
    [/^ip daddr ([\d.]+)/, (address) => payloadIs(HEADER.NETWORK, 16, ipBytes(address))],
    [/^dnat to ([\d.]+):(\d+)$/, (address, port) => dnat(address, Number(port))],
    ...BALANCING,
  ],
  ip6: [
    [
      /^ip6 daddr ([\da-f]*:[\da-f:]+)/,
      (address) => payloadIs(HEADER.NETWORK, 24, ipBytes(address)),
    ],
    ...BALANCING,
  ],
  bridge: [
    [/^counter drop$/, counterDrop],
    [
      /^ether saddr != ([\da-f:]{17}) counter drop$/,
      (mac) => [...payloadIs(HEADER.LINK, 6, macBytes(mac), CMP.NEQ), ...counterDrop()],
    ],
    [
      /^icmp type redirect counter drop$/,
      () => [
        ...payloadIs(HEADER.LINK, 12, u16be(ETHER_TYPE.IP)),
        ...metaIs(META.L4PROTO, u8(PROTOCOL.icmp)),
        ...payloadIs(HEADER.TRANSPORT, 0, u8(ICMP_REDIRECT)),
        ...counterDrop(),
      ],
    ],
    [
      /^ip saddr ([\d.]+) accept$/,
      (address) => [
        ...metaIs(META.PROTOCOL, u16be(ETHER_TYPE.IP)),
        ...payloadIs(HEADER.NETWORK, 12, ipBytes(address)),
        verdict(VERDICT.ACCEPT),
      ],
    ],
    [
      /^arp saddr ip ([\d.]+) accept$/,
      (address) => [
        ...payloadIs(HEADER.LINK, 12, u16be(ETHER_TYPE.ARP)),
        ...payloadIs(HEADER.NETWORK, 14, ipBytes(address)),
        verdict(VERDICT.ACCEPT),
      ],
    ],
  ],
};

/** The expressions that nft compiles `rule` to; undefined for a rule of another form. */
export function encodeRule(family: Family, rule: string): Buffer[] | undefined {
  const expressions: Buffer[] = [];
  for (let rest = rule; rest !== ''; ) {
    const statement = encodeStatement(family, rest);
    if (!statement) return undefined;
    expressions.push(...statement.expressions);
    rest = rest.slice(statement.length + 1);
  }
  return expressions;
}

function encodeStatement(family: Family, text: string) {
  for (const form of FORMS[family] ?? []) {
    const match = form[0].exec(text);
    if (!match || (text[match[0].length] ?? ' ') !== ' ') continue;
    return { expressions: form[1](...match.slice(1)), length: match[0].length };
  }
  return undefined;
}

function payloadIs(header: number, offset: number, value: Buffer, op: number = CMP.EQ): Buffer[] {
  const load = expression('payload', { 1: REGISTER.FIRST, 2: header, 3: offset, 4: value.length });
  return [load, compare(op, value)];
}

function metaIs(key: number, value: Buffer): Buffer[] {
  return [expression('meta', { 1: REGISTER.FIRST, 2: key }), compare(CMP.EQ, value)];
}

function compare(op: number, value: Buffer): Buffer {
  return expression('cmp', { 1: REGISTER.FIRST, 2: op, 3: valueData(value) });
}

function dnat(address: string, port: number): Buffer[] {
  const { FIRST, SECOND } = REGISTER;
  return [
    expression('immediate', { 1: FIRST, 2: valueData(ipBytes(address)) }),
    expression('immediate', { 1: SECOND, 2: valueData(u16be(port)) }),
    expression('nat', { 1: NAT_DNAT, 2: NFPROTO_IPV4, 3: FIRST, 5: SECOND, 7: NAT_HAS_PORT }),
  ];
}

function verdict(code: number, chain?: string): Buffer {
  return expression('immediate', { 1: REGISTER.VERDICT, 2: verdictData(code, chain) });
}
