// Routes and published ports arrive on other interfaces than peers do. These rules lead them to a server that
// binds only the primary address: the first one of the container's hostname.

import { consecutiveRanges } from '../../../common/base/ranges.ts';
import {
  FAMILIES,
  type Family,
  joined,
  portRange,
  type RuleText,
  rule,
} from '../../kernel/nftables/rule-text.ts';
import type { NftChain } from '../../kernel/nftables/ruleset.ts';
import type { Sandbox } from '../sandbox.ts';

/** Matches if any socket would receive the packet. */
export const HAS_SOCKET = rule`socket transparent <= 1`;

/** Undefined if the family has none, or if it is `ip`, on which the clients arrive anyway. */
export function primaryBeside(sandbox: Sandbox, ip: string): string | undefined {
  const primary = sandbox.hostnameAddresses.find((one) => one.includes(':') === ip.includes(':'));
  return primary === ip ? undefined : primary;
}

/**
 * Translates a TCP connection whose packet has its target port already. It keeps `ip` unless only `primary` has a
 * listener. NAT chains see only the first packet, so a wildcard server pays one socket lookup per connection.
 */
export function deliveryChain(ip: string, primary: string, family: Family): NftChain {
  const { address, ip: header, socket } = FAMILIES[family];
  const to = (one: string) => rule`meta l4proto tcp dnat to ${socket(one, rule`:tcp dport`)}`;
  return {
    rules: [
      rule`${HAS_SOCKET} ${to(ip)}`,
      rule`${header} daddr set ${address(primary)} ${HAS_SOCKET} ${to(primary)}`,
      rule`${header} daddr set ${address(ip)} ${to(ip)}`,
    ],
  };
}

/** An anonymous set. `ports` must not be empty. */
export function portSet(ports: readonly number[]): RuleText {
  const sorted = [...new Set(ports)].sort((a, b) => a - b);
  const ranges = consecutiveRanges(sorted, (last, next) => last + 1 === next).map((run) =>
    portRange(run[0] ?? 0, run.at(-1)),
  );
  return rule`{ ${joined(ranges, ', ')} }`;
}
