import {
  device,
  FAMILIES,
  type Family,
  type RuleText,
  rule,
  word,
} from '../../kernel/nftables/rule-text.ts';
import type { NftChain } from '../../kernel/nftables/ruleset.ts';

/** A route of a container, and the source address that the kernel selects on it. */
export interface SourceRoute {
  readonly subnet: string;
  readonly source: string;
}

/** An interface on which clients of published ports arrive. */
interface DatagramInput {
  /** The prefix of the chains' names. */
  readonly name: string;
  readonly ifname: string;
  readonly ip: string;
  /** The first match counts. */
  readonly routes: readonly SourceRoute[];
  /** `target` is `:PORT`, or empty to keep the port. */
  readonly ports: readonly { readonly match: RuleText; readonly target: RuleText }[];
}

/**
 * A UDP or SCTP server on a wildcard socket replies from the source address of its route to the client, and
 * conntrack would not recognize that reply. So datagrams are translated to that address.
 *
 * A server may also listen on `ip` alone. If no socket matches, the datagram therefore gets `ip` back, and
 * the reply gets the translated address before conntrack sees it.
 */
export function datagramRules(
  { name, ifname, ip, routes, ports }: DatagramInput,
  family: Family,
): { redirect: RuleText[]; chains: Record<string, NftChain> } {
  const { address, ip: header, socket, subnet } = FAMILIES[family];
  const input = rule`iifname ${device(ifname)}`;
  const own = address(ip);
  const isHeard = rule`socket transparent <= 1`;
  const others = [...new Set(routes.map(({ source }) => source))]
    .filter((one) => one !== ip)
    .map(address);
  const listener = (index: number) => word(`${name}_listener_${index}`);
  const fallback = (source: RuleText): NftChain => ({
    rules: [
      rule`${isHeard} accept`,
      rule`${header} daddr set ${own} ${isHeard} accept`,
      rule`${header} daddr set ${source}`,
    ],
  });
  return {
    redirect: routes.flatMap((route) =>
      ports.map(
        ({ match, target }) =>
          rule`${input} ${header} daddr ${own} ${header} saddr ${subnet(route.subnet)} ${match} dnat to ${socket(route.source, target)}`,
      ),
    ),
    chains: {
      ...Object.fromEntries(others.map((source, index) => [listener(index), fallback(source)])),
      [`${name}_listener`]: {
        hook: rule`type filter hook input priority filter - 1; policy accept;`,
        rules: others.map(
          (source, index) => rule`${input} ${header} daddr ${source} goto ${listener(index)}`,
        ),
      },
      [`${name}_speaker`]: {
        hook: rule`type filter hook output priority raw; policy accept;`,
        rules: [
          rule`meta l4proto != udp accept`,
          rule`oifname "lo" accept`,
          ...routes.map(
            (route) =>
              rule`${header} saddr ${own} ${header} daddr ${subnet(route.subnet)} ${header} saddr set ${address(route.source)} accept`,
          ),
        ],
      },
    },
  };
}
