import { VERDICT } from '../netlink/expressions.ts';
import { ipBytes, macBytes, u8, u16be } from '../netlink/message.ts';
import type { Family } from '../netlink/nftables.ts';
import { expression, valueData, verdictData } from '../netlink/nftables-changes.ts';

// From linux/netfilter/nf_tables.h.
const HEADER = { LINK: 0, NETWORK: 1, TRANSPORT: 2 } as const;
const META = { PROTOCOL: 1, MARK: 3, L4PROTO: 16 } as const;
const CMP = { EQ: 0, NEQ: 1 } as const;
const REGISTER = { VERDICT: 0, FIRST: 1, SECOND: 2 } as const;
const NAT_DNAT = 1;
const NAT_HAS_PORT = 2;
const NFPROTO_IPV4 = 2;
const NUMGEN_INC = 0;

const ETHER_TYPE = { IP: 0x0800, ARP: 0x0806 } as const;
const PROTOCOL = { icmp: 1, tcp: 6, udp: 17 } as const;
const ICMP_REDIRECT = 5;

type Encoder = (...values: string[]) => Buffer[];

const counterDrop = () => [expression('counter', {}), verdict(VERDICT.DROP)];

/** The rules that change with each task: a container's resolver, its bridge port, a VIP's backend count. */
const RULES: Partial<Record<Family, readonly (readonly [RegExp, Encoder])[]>> = {
  ip: [
    [
      /^ip daddr ([\d.]+) (tcp|udp) dport (\d+) dnat to ([\d.]+):(\d+)$/,
      (address, protocol, port, toAddress, toPort) => [
        ...payloadIs(HEADER.NETWORK, 16, ipBytes(address)),
        ...metaIs(META.L4PROTO, u8(PROTOCOL[protocol as 'tcp' | 'udp'])),
        ...payloadIs(HEADER.TRANSPORT, 2, u16be(Number(port))),
        ...dnat(toAddress, Number(toPort)),
      ],
    ],
    [
      /^meta mark set numgen inc mod (\d+) goto ([\w.-]+)$/,
      (modulus, chain) => [
        expression('numgen', { 1: REGISTER.FIRST, 2: Number(modulus), 3: NUMGEN_INC }),
        expression('meta', { 2: META.MARK, 3: REGISTER.FIRST }),
        verdict(VERDICT.GOTO, chain),
      ],
    ],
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
  for (const [form, encode] of RULES[family] ?? []) {
    const match = form.exec(rule);
    if (match) return encode(...match.slice(1));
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
