import type { GossipPort, RoutedPort } from '../../../proto/gen/swarm/gossip.ts';
import { ipOf } from '../../base/ipv4.ts';
import { TABLE } from '../../base/names.ts';
import {
  address,
  device,
  FAMILIES,
  type Family,
  joined,
  port,
  type RuleText,
  rule,
} from '../../kernel/nftables/rule-text.ts';
import type { NftChain, Ruleset } from '../../kernel/nftables/ruleset.ts';
import { protocolName } from '../../kernel/protocol.ts';
import { RESOLVER_ADDRESS } from '../../resolver/resolv-conf.ts';
import type { Sandbox } from '../sandbox.ts';
import { datagramRules, type SourceRoute } from './datagrams.ts';
import { directTrafficChains } from './direct-traffic.ts';
import { publishedRanges } from './port-ranges.ts';
import { deliveryChain, primaryBeside } from './primary-address.ts';
import { interfacesOf, replyChains } from './replies.ts';

export interface SandboxRulesInput {
  /** Where this container's resolver listens; absent when it has none. */
  readonly resolver?: { udpPort: number; tcpPort: number };
  readonly ingress?: IngressRulesInput;
}

interface IngressRulesInput {
  readonly ifname: string;
  /** Of one family, as all addresses here. */
  readonly ip: string;
  /** The primary address, if it is not `ip`. */
  readonly primary?: string | undefined;
  /** The ingress network. */
  readonly subnet: string;
  /** The container's address on its way outside, '' without one. */
  readonly outside: string;
  /** The container's routes besides `subnet` and the default one. */
  readonly routes?: readonly SourceRoute[];
  readonly ports: readonly GossipPort[];
  readonly routed?: RoutedInput;
}

/** Proxies connect over IPv4 only. */
interface RoutedInput {
  readonly ports: readonly RoutedPort[];
  /** All subnets of the ingress network. */
  readonly subnets: readonly string[];
}

/** The tables of a container as it is wired; none when it needs no rules. */
export function sandboxRulesets(sandbox: Sandbox): Ruleset[] {
  return (['ip', 'ip6'] as const).flatMap((family) => {
    const resolver = family === 'ip' ? sandbox.resolver : undefined;
    const ingress = ingressInput(sandbox, family);
    const table = sandboxRuleset(
      { ...(resolver && { resolver }), ...(ingress && { ingress }) },
      family,
    );
    const chains = {
      ...table.chains,
      ...replyChains(sandbox, family),
      ...directTrafficChains(sandbox, family),
    };
    return Object.keys(chains).length > 0 ? [{ ...table, chains }] : [];
  });
}

function ingressInput(sandbox: Sandbox, family: Family): IngressRulesInput | undefined {
  const { egress, ingress } = sandbox;
  if (!ingress) return undefined;
  const all = interfacesOf(sandbox, family);
  const own = all.find(({ ifname }) => ifname === ingress.ifname);
  const [first, ...added] = own?.routes ?? [];
  if (!first) return undefined;
  const uplink = all.find(({ ifname }) => ifname === egress?.ifname);
  const others = all.filter((one) => one !== own && one !== uplink);
  const { network, service } = ingress.config;
  const subnets = network.subnets.map((one) => one.subnet);
  return {
    ifname: ingress.ifname,
    ip: first.source,
    primary: primaryBeside(sandbox, first.source),
    subnet: first.subnet,
    outside: ipOf(uplink?.cidr ?? ''),
    routes: [...added, ...others.flatMap(({ routes }) => routes)],
    ports: service?.ingressPorts ?? [],
    ...(family === 'ip' &&
      service?.routedPorts && { routed: { ports: service.routedPorts, subnets } }),
  };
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
 * Published and routed ports lead to target ports, and nothing else passes the ingress interface. A connection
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
  const { primary } = ingress;
  const ports = publishedRanges(ingress.ports);
  const datagrams = ingress.outside ? ingressDatagrams(ingress, family) : undefined;
  const routed =
    ingress.routed &&
    routedRules(rule`${input} ct original ip daddr ${ip}`, ingress.routed, primary);
  const transports = rule`meta l4proto { tcp, udp, sctp }`;
  return {
    ...(primary && { ingress_deliver: deliveryChain(ingress.ip, primary, family) }),
    ingress_redirect: {
      hook: rule`type nat hook prerouting priority dstnat; policy accept;`,
      rules: [
        ...(datagrams?.redirect ?? []),
        ...(routed?.redirect ?? []),
        ...ports.map(
          ({ transport, published, target }) =>
            rule`${input} ${header} daddr ${ip} ${transport} dport ${published} ${translation(target, transport === 'tcp' ? primary : undefined)}`,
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
        ...(routed?.accept ?? []),
        rule`${input} ${transports} drop`,
      ],
    },
    ingress_output: {
      hook: rule`type filter hook output priority filter; policy accept;`,
      rules: [rule`${output} ct state new ${transports} drop`],
    },
  };
}

/** The statements that lead to a target port, and with `primary` also to that address. */
function translation(target: RuleText, primary: string | undefined): RuleText {
  return primary
    ? rule`${target && rule`tcp dport set ${target} `}goto ingress_deliver`
    : rule`redirect${target && rule` to :${target}`}`;
}

/** The source match keeps clients of the mesh out. The bridge keeps other tasks out: see `portSecurityRules`. */
function routedRules(
  toTask: RuleText,
  { ports, subnets }: RoutedInput,
  primary: string | undefined,
): Record<'redirect' | 'accept', RuleText[]> {
  const fromProxy = rule`${toTask} ip saddr { ${joined(subnets.map(FAMILIES.ip.subnet), ', ')} }`;
  return {
    redirect: ports
      .filter(({ dialPort, targetPort }) => primary || dialPort !== targetPort)
      .map(
        ({ dialPort, targetPort }) =>
          rule`${toTask} tcp dport ${port(dialPort)} ${translation(port(targetPort), primary)}`,
      ),
    accept: ports.map(
      ({ dialPort }) =>
        rule`${fromProxy} meta l4proto tcp ct original proto-dst ${port(dialPort)} accept`,
    ),
  };
}

function ingressDatagrams(
  ingress: IngressRulesInput,
  family: Family,
): ReturnType<typeof datagramRules> {
  const { ifname, ip, outside, primary, subnet } = ingress;
  const udpTargets = ingress.ports
    .filter(({ protocol }) => protocolName(protocol) === 'udp')
    .map(({ targetPort }) => targetPort);
  const ports = publishedRanges(
    ingress.ports.filter(({ protocol }) => protocolName(protocol) !== 'tcp'),
  ).map(({ transport, published, target }) => ({
    match: rule`${transport} dport ${published}`,
    target,
  }));
  const routes = [
    { subnet, source: ip },
    ...(ports.length > 0 ? (ingress.routes ?? []) : []),
    { subnet: family === 'ip' ? '0.0.0.0/0' : '::/0', source: outside },
  ];
  return datagramRules({ name: 'ingress', ifname, ip, routes, ports, primary, udpTargets }, family);
}
