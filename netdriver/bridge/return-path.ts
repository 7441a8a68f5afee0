// Replies to external clients whose addresses lie in the subnet of one of our bridges.
//
// Unmarked packets from a bridge look up `RETURN_TABLE`, which routes those subnets as if the bridges did
// not exist. Traffic between containers is marked, and skips it. Marking the replies instead would fail
// strict reverse path filtering, unless `src_valid_mark` were set on interfaces that are not ours.
import { overlaps } from '../../common/net/dual-stack.ts';
import {
  FAMILIES,
  type Family,
  joined,
  type RuleText,
  rule,
} from '../kernel/nftables/rule-text.ts';
import type { NftChain } from '../kernel/nftables/ruleset.ts';
import { RETURN_TABLE } from '../kernel/return-routes.ts';
import type { LinkOp, NamespaceState, Route } from '../kernel/types.ts';
import { prefixLength } from './host-routes.ts';

/** A bit of the conntrack mark: the client is external, despite its address. */
const EXTERNAL = 0x1000;
/** A bit of the packet mark: the packet really is for a bridge. */
const LOCAL = 0x1000;
/** Just before the main table, so that the administrator's rules come first. */
const RULE_PRIORITY = 32_765;
const MAIN_TABLE = 254;

export const IS_EXTERNAL: RuleText = rule`ct mark & ${EXTERNAL} != 0`;

/** A bridge with its subnet of one family. */
interface Bridge {
  readonly device: string;
  readonly subnet?: string;
}

/** Runs after DNAT, and after SNAT is undone. */
export function returnPathChain(bridges: readonly Bridge[], family: Family): NftChain {
  const { ip, subnet } = FAMILIES[family];
  const hook = rule`type filter hook prerouting priority dstnat + 10; policy accept;`;
  const subnets = bridges.flatMap((bridge) => bridge.subnet || []).map(subnet);
  if (subnets.length === 0) return { hook, rules: [] };
  const ours = rule`{ ${joined(subnets, ', ')} }`;
  return {
    hook,
    rules: [
      rule`${IS_EXTERNAL} accept`,
      rule`iifname @bridges ${ip} daddr ${ours} meta mark set meta mark | ${LOCAL}`,
      rule`ct state new ct status dnat iifname != @bridges ${ip} saddr ${ours} ct mark set ct mark | ${EXTERNAL}`,
    ],
  };
}

/** The changes to the host's routes and policy rules of one family. */
export function returnPathOps(
  bridges: readonly Bridge[],
  family: Family,
  present: Pick<NamespaceState, 'routes' | 'rules'>,
): LinkOp[] {
  const devices = bridges.map(({ device }) => device);
  const uplinks = present.routes.filter(
    ({ dev, table }) =>
      table === MAIN_TABLE && dev !== '' && dev !== 'lo' && !devices.includes(dev),
  );
  const wanted = bridges.flatMap(({ subnet }) => (subnet ? routesInto(subnet, uplinks) : []));
  const routes = present.routes.filter(({ table }) => table === RETURN_TABLE);
  const ruled = present.rules.flatMap(({ iif, table }) => (table === RETURN_TABLE && iif) || []);
  const isIpv6 = family === 'ip6';
  const policy = { mark: 0, mask: LOCAL, table: RETURN_TABLE, priority: RULE_PRIORITY, isIpv6 };
  const fields = ({ to, via, dev }: Route) => ({
    to,
    dev,
    table: RETURN_TABLE,
    ...(via && { via }),
  });
  return [
    ...ruled
      .filter((iif) => !devices.includes(iif))
      .map((iif): LinkOp => ({ op: 'del-rule', ...policy, iif })),
    ...devices
      .filter((iif) => !ruled.includes(iif))
      .map((iif): LinkOp => ({ op: 'add-rule', ...policy, iif })),
    ...routes
      .filter((route) => !wanted.some(({ to }) => to === route.to))
      .map((route): LinkOp => ({ op: 'del-route', ...fields(route) })),
    ...wanted
      .filter((a) => !routes.some((b) => a.to === b.to && a.via === b.via && a.dev === b.dev))
      .map((route): LinkOp => ({ op: 'set-route', ...fields(route), onlink: Boolean(route.via) })),
  ];
}

/** `routes`, narrowed to `subnet`. Among equal prefixes, the kernel lists the lowest metric first. */
function routesInto(subnet: string, routes: readonly Route[]): Route[] {
  const best = new Map<string, Route>();
  const longestFirst = routes
    .filter(({ to }) => overlaps(to, subnet))
    .sort((a, b) => prefixLength(b.to) - prefixLength(a.to));
  for (const route of longestFirst) {
    const to = prefixLength(route.to) > prefixLength(subnet) ? route.to : subnet;
    if (!best.has(to)) best.set(to, { ...route, to });
  }
  return [...best.values()];
}
