import {
  device,
  FAMILIES,
  type Family,
  type RuleText,
  rule,
  word,
} from '../../kernel/nftables/rule-text.ts';
import type { NftChain } from '../../kernel/nftables/ruleset.ts';
import { HAS_SOCKET, portSet } from './primary-address.ts';

const NOT_UNICAST = { ip: '224.0.0.0/3', ip6: 'ff00::/8' } as const;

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
  /** `target` is empty to keep the port. */
  readonly ports: readonly { readonly match: RuleText; readonly target: RuleText }[];
  /** The primary address, if it is not `ip`. */
  readonly primary?: string | undefined;
  /** The target ports of the published UDP ports. */
  readonly udpTargets: readonly number[];
}

/**
 * A UDP or SCTP server on a wildcard socket replies from the source address of its route to the client, and
 * conntrack would not recognize that reply. So datagrams are translated to that address.
 *
 * A server may also listen on `ip` alone. If no socket matches, the datagram therefore gets `ip` back, and
 * the reply gets the translated address before conntrack sees it. The same goes for the primary address. This is
 * stateless, so that a flow which began before the server listened still reaches it.
 */
export function datagramRules(
  { name, ifname, ip, routes, ports, primary, udpTargets }: DatagramInput,
  family: Family,
): { redirect: RuleText[]; chains: Record<string, NftChain> } {
  const { address, ip: header, socket, subnet } = FAMILIES[family];
  const input = rule`iifname ${device(ifname)}`;
  const own = address(ip);
  const others = [...new Set(routes.map(({ source }) => source))]
    .filter((one) => one !== ip)
    .map(address);
  const bound =
    primary && udpTargets.length > 0 ? [{ at: address(primary), set: portSet(udpTargets) }] : [];
  const sources = bound.length > 0 ? [...others, own] : others;
  const listener = (index: number) => word(`${name}_listener_${index}`);
  const fallback = (source: RuleText): NftChain => ({
    rules: [
      rule`${HAS_SOCKET} accept`,
      rule`${header} daddr set ${own} ${HAS_SOCKET} accept`,
      ...bound.map(
        ({ at, set }) => rule`udp dport ${set} ${header} daddr set ${at} ${HAS_SOCKET} accept`,
      ),
      rule`${header} daddr set ${source}`,
    ],
  });
  return {
    redirect: routes.flatMap((route) =>
      ports.map(
        ({ match, target }) =>
          rule`${input} ${header} daddr ${own} ${header} saddr ${subnet(route.subnet)} ${match} dnat to ${socket(route.source, target && rule`:${target}`)}`,
      ),
    ),
    chains: {
      ...Object.fromEntries(sources.map((source, index) => [listener(index), fallback(source)])),
      [`${name}_listener`]: {
        hook: rule`type filter hook input priority filter - 1; policy accept;`,
        rules: sources.map(
          (source, index) =>
            rule`${input} ${header} daddr ${source} meta l4proto != tcp goto ${listener(index)}`,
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
          ...bound.flatMap(({ at, set }) => {
            // Multicasts and broadcasts are for peers, and keep their source.
            const reply = rule`${header} saddr ${at} udp sport ${set} ${header} daddr != ${subnet(NOT_UNICAST[family])}`;
            return [
              ...routes.map(
                (route) =>
                  rule`${reply} ${header} daddr ${subnet(route.subnet)} ${header} saddr set ${address(route.source)} accept`,
              ),
              rule`${reply} oifname ${device(ifname)} ${header} saddr set ${own}`,
            ];
          }),
        ],
      },
    },
  };
}
