import { consecutiveRanges } from '../../common/base/ranges.ts';
import {
  FAMILIES,
  type Family,
  PORT_IN_RANGES,
  port,
  portRange,
  protocol,
  type RuleText,
  rule,
  word,
} from '../kernel/nftables/rule-text.ts';
import type { NftChain, Ruleset, RulesetPart } from '../kernel/nftables/ruleset.ts';
import type { L4Protocol } from '../kernel/types.ts';
import { filterElements, filterSets } from './port-filter.ts';

/** A port of the host that leads to a container, or to the ingress sandbox. */
export interface HostPort {
  readonly protocol: L4Protocol;
  /** An address, or '' for every one. */
  readonly hostIp: string;
  readonly hostPort: number;
  /** Its family is that of the connections. */
  readonly targetIp: string;
  readonly targetPort: number;
  /** IPv4 and IPv6 CIDRs. Absent admits all clients, and empty none. */
  readonly allow?: readonly string[];
}

/** In the order in which they are asked. */
export const MAPS = [
  { name: 'published_at', isAt: true, isRange: false },
  { name: 'published_ranges_at', isAt: true, isRange: true },
  { name: 'published', isAt: false, isRange: false },
  { name: 'published_ranges', isAt: false, isRange: true },
] as const;

/**
 * The empty maps of published ports, a rule for each, and what it matches. Ranges are slower to look up and
 * rare, so only the `filled` maps of ranges get a rule.
 */
export function portRules(
  filled: ReadonlySet<string>,
  family: Family,
): Pick<Ruleset, 'maps'> & NftChain & { readonly matches: readonly RuleText[] } {
  const { ip, type } = FAMILIES[family];
  const all = MAPS.map(({ name, isAt, isRange }) => {
    const key = rule`inet_proto . inet_service`;
    const value = isRange ? rule`${type}; flags interval` : rule`${type} . inet_service`;
    const selector = isRange ? PORT_IN_RANGES : rule`meta l4proto . th dport`;
    const asked = isAt ? rule`${ip} daddr . ${selector}` : selector;
    return {
      name,
      map: {
        type: isAt ? rule`${type} . ${key} : ${value}` : rule`${key} : ${value}`,
        elements: {},
      },
      isAsked: !isRange || filled.has(name),
      rule: rule`dnat ${ip} to ${asked} map @${word(name)}`,
      match: rule`${asked} @${word(name)}`,
    };
  });
  const used = all.filter(({ isAsked }) => isAsked);
  return {
    maps: { ...Object.fromEntries(all.map(({ name, map }) => [name, map])), ...filterSets(family) },
    rules: used.map((map) => map.rule),
    matches: used.map(({ match }) => match),
  };
}

/** The elements for those of the ports that lead to this family; undefined if none does. */
export function portsPart(ports: readonly HostPort[], family: Family): RulesetPart | undefined {
  const { address } = FAMILIES[family];
  const own = ports.filter(({ targetIp }) => targetIp.includes(':') === (family === 'ip6'));
  const elements: Record<string, Record<string, RuleText>> = {};
  for (const run of portRanges(own)) {
    const [first, last] = [run[0], run.at(-1)] as [HostPort, HostPort];
    const [isAt, isRange] = [first.hostIp !== '', run.length > 1];
    const name = MAPS.find((map) => map.isAt === isAt && map.isRange === isRange)?.name ?? '';
    const key = rule`${protocol(first.protocol)} . ${portRange(first.hostPort, last.hostPort)}`;
    const to = address(first.targetIp);
    const map = elements[name] ?? {};
    map[isAt ? rule`${address(first.hostIp)} . ${key}` : key] = isRange
      ? to
      : rule`${to} . ${port(first.targetPort)}`;
    elements[name] = map;
  }
  return own.length > 0
    ? { family, elements: { ...elements, ...filterElements(own, family) } }
    : undefined;
}

/** Ports that lead to the same ports of one address, in ranges; the others, each by itself. */
export function portRanges(ports: readonly HostPort[]): HostPort[][] {
  const placeOf = ({ hostIp, protocol }: HostPort) => `${protocol} ${hostIp}`;
  // One of each: ranges must not overlap.
  const single = new Map(ports.map((port) => [`${placeOf(port)} ${port.hostPort}`, port]));
  const sorted = [...single.values()].sort(
    (a, b) => placeOf(a).localeCompare(placeOf(b)) || a.hostPort - b.hostPort,
  );
  const isSame = ({ hostPort, targetPort }: HostPort) => hostPort === targetPort;
  return consecutiveRanges(sorted, (last, next) => {
    const isNext = placeOf(last) === placeOf(next) && last.hostPort + 1 === next.hostPort;
    return isNext && last.targetIp === next.targetIp && isSame(last) && isSame(next);
  });
}
