// Enforces the allow lists of published ports.
//
// The filter is in the table of the ports' DNAT, and changes in the same transactions, so no port is ever
// without it. It judges each forwarded packet by its connection, in both directions: a narrower list thus
// also stops established flows, whose conntrack entries must stay for that.
import { append, groupBy } from '../../common/base/group-by.ts';
import { consecutiveRanges } from '../../common/base/ranges.ts';
import { formatSubnet, overlaps, parseSubnet } from '../../common/net/cidr.ts';
import { TABLE } from '../base/names.ts';
import {
  FAMILIES,
  type Family,
  port,
  portRange,
  protocol,
  type RuleText,
  rule,
} from '../kernel/nftables/rule-text.ts';
import type { Ruleset, RulesetPart } from '../kernel/nftables/ruleset.ts';
import { HOST, type Kernel, type L4Protocol } from '../kernel/types.ts';

export const RESTRICTED = 'restricted';
const ALLOWED = 'allowed';
const PROTOCOLS: readonly L4Protocol[] = ['tcp', 'udp', 'sctp'];

/** A port is known by its target too, since services may share a number on different addresses. */
export interface FilteredPort {
  readonly protocol: L4Protocol;
  readonly hostPort: number;
  readonly targetIp: string;
  /** IPv4 and IPv6 CIDRs. Absent admits all clients, and empty none. */
  readonly allow?: readonly string[];
}

export function filterSets(family: Family): Ruleset['maps'] {
  const { type } = FAMILIES[family];
  const key = rule`${type} . inet_proto . inet_service`;
  return {
    [RESTRICTED]: { type: key, elements: {} },
    [ALLOWED]: { type: rule`${key} . ${type}; flags interval`, elements: {} },
  };
}

/** The chain, for a table that has a restricted port. */
export function filterPart(family: Family): RulesetPart {
  const { ip } = FAMILIES[family];
  const key = rule`ct reply ${ip} saddr . ct protocol . ct original proto-dst`;
  const refused = rule`${key} @restricted ${key} . ct original ${ip} saddr != @allowed`;
  const rules = [
    rule`ct status & dnat == 0 accept`,
    // The node's own containers. Its processes are not forwarded, and so pass too.
    rule`iifname @bridges oifname @bridges accept`,
    ...PROTOCOLS.map((name) => rule`meta l4proto ${protocol(name)} ${refused} drop`),
  ];
  const hook = rule`type filter hook forward priority filter; policy accept;`;
  return { family, elements: {}, chains: { allow_lists: { hook, rules } } };
}

/** The elements for `ports`, which all lead to this family; none if no port is restricted. */
export function filterElements(
  ports: readonly FilteredPort[],
  family: Family,
): RulesetPart['elements'] {
  const { address, subnet } = FAMILIES[family];
  const distinct = new Map(ports.filter(({ allow }) => allow).map((one) => [keyOf(one), one]));
  if (distinct.size === 0) return {};
  const restricted: Record<string, RuleText> = {};
  const allowed: Record<string, RuleText> = {};
  const alike = groupBy(
    [...distinct.values()],
    (one) => `${one.targetIp} ${one.protocol} ${one.allow}`,
  );
  for (const group of alike.values()) {
    const first = group[0] as FilteredPort;
    const target = rule`${address(first.targetIp)} . ${protocol(first.protocol)}`;
    const clients = disjointRanges(first.allow ?? [], family).map(subnet);
    const numbers = group.map(({ hostPort }) => hostPort).sort((a, b) => a - b);
    for (const number of numbers) restricted[rule`${target} . ${port(number)}`] = rule``;
    for (const run of consecutiveRanges(numbers, (a, b) => a + 1 === b)) {
      const range = portRange(run[0] as number, run.at(-1));
      for (const client of clients) allowed[rule`${target} . ${range} . ${client}`] = rule``;
    }
  }
  return { [RESTRICTED]: restricted, [ALLOWED]: allowed };
}

/** Reads the lists that a previous run wrote. The function returns undefined for a port without one. */
export async function readAllowLists(
  kernel: Pick<Kernel, 'nftTable' | 'nftElements'>,
): Promise<(port: FilteredPort) => readonly string[] | undefined> {
  const lists = new Map<string, string[]>();
  for (const table of [`ip ${TABLE}`, `ip6 ${TABLE}`]) {
    if (!(await kernel.nftTable(HOST, table))?.maps.get(RESTRICTED)) continue;
    for (const { key } of await kernel.nftElements(HOST, table, RESTRICTED, 'set'))
      lists.set(key.join(' '), []);
    for (const { key } of await kernel.nftElements(HOST, table, ALLOWED, 'set')) {
      const [targetIp, name, numbers = '', client = ''] = key;
      const [first = 0, last = first] = numbers.split('-').map(Number);
      const cidr = client.includes('/') ? client : `${client}/${client.includes(':') ? 128 : 32}`;
      for (let number = first; number <= last; number++)
        append(lists, `${targetIp} ${name} ${number}`, cidr);
    }
  }
  return (one) => lists.get(keyOf(one));
}

function keyOf({ targetIp, protocol, hostPort }: FilteredPort): string {
  return `${targetIp} ${protocol} ${hostPort}`;
}

/** Those of the family that no other contains: a set of intervals refuses overlaps. */
function disjointRanges(cidrs: readonly string[], family: Family): string[] {
  const subnets = cidrs
    .flatMap((cidr) => parseSubnet(cidr) ?? [])
    .filter((one) => one.family === (family === 'ip' ? 4 : 6))
    .sort((a, b) => a.prefix - b.prefix);
  return subnets
    .filter((one, index) => subnets.findIndex((other) => overlaps(other, one)) === index)
    .map(formatSubnet);
}
