import type { GossipPort } from '../../proto/gen/swarm/gossip.ts';
import { endpointIpv6, ipv6For } from '../base/dual-stack.ts';
import { contains, ipOf } from '../base/ipv4.ts';
import { TABLE } from '../base/names.ts';
import {
  address,
  device,
  FAMILIES,
  type Family,
  port,
  type RuleText,
  rule,
} from '../kernel/nftables/rule-text.ts';
import type { NftChain, Ruleset } from '../kernel/nftables/ruleset.ts';
import { protocolName } from '../kernel/protocol.ts';
import { RESOLVER_ADDRESS } from '../resolver/resolv-conf.ts';
import { publishedRanges } from './port-ranges.ts';
import type { Sandbox } from './sandbox.ts';

export interface SandboxRulesInput {
  /** Where this container's resolver listens; absent when it has none. */
  readonly resolver?: { udpPort: number; tcpPort: number };
  readonly ingress?: IngressRulesInput;
}

interface IngressRulesInput {
  readonly ifname: string;
  /** Of one family, as all addresses here. */
  readonly ip: string;
  /** The ingress network. */
  readonly subnet: string;
  /** The container's address on its way outside, '' without one. */
  readonly outside: string;
  readonly ports: readonly GossipPort[];
}

/** The tables of a container as it is wired; none when it needs no rules. */
export function sandboxRulesets({
  resolver,
  ingress,
  egress,
}: Pick<Sandbox, 'resolver' | 'ingress' | 'egress'>): Ruleset[] {
  if (!ingress) return resolver ? [sandboxRuleset({ resolver })] : [];
  const { network, service } = ingress.config;
  const common = { ifname: ingress.ifname, ports: service?.ingressPorts ?? [] };
  const [ip, outside] = [ipOf(ingress.address), ipOf(egress?.address ?? '')];
  const { subnet = '', ipv6 } = network.subnets.find((one) => contains(one.subnet, ip)) ?? {};
  const own = { ...common, ip, subnet, outside };
  const table = sandboxRuleset({ ...(resolver ? { resolver } : {}), ingress: own });
  if (!ipv6) return [table];
  const ipv6Addresses = {
    ip: ipv6For(network, ip) ?? '',
    subnet: ipv6.subnet,
    outside: (egress && endpointIpv6(egress, egress)) ?? '',
  };
  return [table, sandboxRuleset({ ingress: { ...common, ...ipv6Addresses } }, 'ip6')];
}

/** The table of one family inside a container's namespace. */
export function sandboxRuleset(input: SandboxRulesInput, family: Family = 'ip'): Ruleset {
  return {
    family,
    table: TABLE,
    maps: {},
    chains: {
      ...(input.resolver ? resolverChains(input.resolver) : {}),
      ...(input.ingress ? ingressChains(input.ingress, family) : {}),
    },
  };
}

/** The resolver's ports are random, so that the container may serve port 53 itself. */
function resolverChains(ports: { udpPort: number; tcpPort: number }): Record<string, NftChain> {
  const resolver = address(RESOLVER_ADDRESS);
  const to = (transport: RuleText, own: number) =>
    rule`ip daddr ${resolver} ${transport} dport 53 dnat to ${resolver}:${port(own)}`;
  return {
    resolver: {
      hook: rule`type nat hook output priority -100; policy accept;`,
      rules: [to(rule`udp`, ports.udpPort), to(rule`tcp`, ports.tcpPort)],
    },
  };
}

/**
 * Published ports lead to target ports, and nothing else passes the ingress interface. A connection
 * is marked with the last four bytes of the hardware address that it came from, which are the IPv4
 * address of the ingress endpoint of the node that the client asked; answers carry the mark to the
 * routing table of that endpoint (see `clientRouteOps`). So the client's address needs no hiding.
 *
 * A client may use one port of its own for connections to several nodes. Each node's are in a zone
 * of the connection tracker, named by the last two of these bytes, and only on the way in: answers
 * are all in one. So the tracker sees two that would be answered alike, and gives one another port.
 */
function ingressChains(ingress: IngressRulesInput, family: Family): Record<string, NftChain> {
  const { address, ip: header } = FAMILIES[family];
  const input = rule`iifname ${device(ingress.ifname)}`;
  const output = rule`oifname ${device(ingress.ifname)}`;
  const ip = address(ingress.ip);
  const ports = publishedRanges(ingress.ports);
  const datagrams = ingress.outside ? datagramRules(ingress, family) : undefined;
  const transports = rule`meta l4proto { tcp, udp, sctp }`;
  return {
    ingress_redirect: {
      hook: rule`type nat hook prerouting priority dstnat; policy accept;`,
      rules: [
        ...(datagrams?.redirect ?? []),
        ...ports.map(
          ({ transport, published, target }) =>
            rule`${input} ${header} daddr ${ip} ${transport} dport ${published} redirect${target && rule` to ${target}`}`,
        ),
      ],
    },
    ...datagrams?.chains,
    ingress_zone: {
      hook: rule`type filter hook prerouting priority raw; policy accept;`,
      rules: [rule`${input} ct original zone set @ll,80,16`],
    },
    ingress_origin: {
      hook: rule`type filter hook prerouting priority mangle; policy accept;`,
      rules: [rule`${input} ct direction original ct mark set @ll,64,32`],
    },
    ingress_return: {
      hook: rule`type route hook output priority mangle; policy accept;`,
      rules: [rule`ct direction reply ct mark != 0 meta mark set ct mark`],
    },
    ingress_input: {
      hook: rule`type filter hook input priority filter; policy accept;`,
      rules: [
        ...ports.map(
          ({ transport, published }) =>
            rule`${input} meta l4proto ${transport} ct original proto-dst ${published} accept`,
        ),
        rule`${input} ${transports} drop`,
      ],
    },
    ingress_output: {
      hook: rule`type filter hook output priority filter; policy accept;`,
      rules: [rule`${output} ct state new ${transports} drop`],
    },
  };
}

/**
 * A server of UDP or SCTP that listens on every address leaves it to the kernel which one it answers
 * from. For clients outside that is the address of the way outside, and the connection tracker would
 * not know the answer again. So their datagrams are led to that address. Clients that the node hides
 * are neighbours on the ingress network, and answered from there.
 *
 * A server may also listen on the ingress address alone: where nobody is found at the other, the
 * datagram gets the ingress address back, and so does the answer on its way to the tracker.
 */
function datagramRules(
  ingress: IngressRulesInput,
  family: Family,
): {
  redirect: RuleText[];
  chains: Record<string, NftChain>;
} {
  const { address, ip: header, socket, subnet } = FAMILIES[family];
  const ip = address(ingress.ip);
  const outside = address(ingress.outside);
  const neighbours = subnet(ingress.subnet);
  const input = device(ingress.ifname);
  const isHeard = rule`socket transparent <= 1`;
  return {
    redirect: publishedRanges(
      ingress.ports.filter(({ protocol }) => protocolName(protocol) !== 'tcp'),
    ).map(({ transport, published, target }) => {
      const match = rule`iifname ${input} ${header} daddr ${ip} ${header} saddr != ${neighbours}`;
      return rule`${match} ${transport} dport ${published} dnat to ${socket(ingress.outside, target)}`;
    }),
    chains: {
      ingress_listener: {
        hook: rule`type filter hook input priority filter - 1; policy accept;`,
        rules: [
          rule`iifname != ${input} accept`,
          rule`${header} daddr != ${outside} accept`,
          rule`${isHeard} accept`,
          rule`${header} daddr set ${ip} ${isHeard} accept`,
          rule`${header} daddr set ${outside}`,
        ],
      },
      ingress_speaker: {
        hook: rule`type filter hook output priority raw; policy accept;`,
        rules: [
          rule`${header} saddr ${ip} ${header} daddr != ${neighbours} meta l4proto udp ${header} saddr set ${outside}`,
        ],
      },
    },
  };
}
