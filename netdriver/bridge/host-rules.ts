import { HOST_SIDE, HOST_SIDE_IPV6 } from '../base/host-side.ts';
import { GATEWAY_NETWORK, TABLE } from '../base/names.ts';
import {
  device,
  FAMILIES,
  type Family,
  port,
  type RuleText,
  rule,
} from '../kernel/nftables/rule-text.ts';
import type { NftChain, Ruleset } from '../kernel/nftables/ruleset.ts';
import { type ForwardPolicy, forwardPolicyRules } from './forward-policy.ts';
import { type HostPort, portRules } from './port-rules.ts';
import { IS_EXTERNAL, returnPathChain } from './return-path.ts';

export type { HostPort };

/** A bridge that exists on the host now. */
export interface HostBridge {
  readonly device: string;
  /** CIDR; absent where there is IPv6 alone. */
  readonly subnet?: string;
  /** Of the same containers; CIDR. */
  readonly ipv6?: string;
  readonly internal: boolean;
  readonly masquerade: boolean;
  /** What is masked has this address, in place of that of the device by which it leaves. */
  readonly snatAddress?: Readonly<Record<Family, string | undefined>>;
}

/** The VXLAN packets of one network. */
export interface Tunnel {
  readonly port: number;
  readonly vni: number;
}

/** All that this node's own namespace needs of nftables. */
export interface HostState {
  readonly bridges: readonly HostBridge[];
  /** The maps of published ports that have elements; `portsPart` makes those. */
  readonly filledMaps: ReadonlySet<string>;
  /** Rules for IPv6 see packets inside bridges too (br_netfilter), as other software may need it. */
  readonly filtersBridges?: boolean;
  readonly policy?: ForwardPolicy;
  /** The ingress sandbox's own addresses. It would drop a client that has one, so those are masqueraded. */
  readonly ingressAddresses?: readonly string[];
  readonly ingressTunnel?: Tunnel | undefined;
  /** The gateway bridge addresses of containers that may only reply. */
  readonly replyOnly?: readonly string[];
  /** TCP ports whose new connections go to the host's own listener, even if they are published. */
  readonly overriddenPorts?: readonly number[];
}

/**
 * The table of the host's namespace. Published ports are looked up in maps, so their number costs
 * nothing per packet. Chains of others are neither touched nor relied on.
 */
export function hostRuleset(state: HostState, family: Family = 'ip'): Ruleset {
  const bridges = bridgesOf(state, family);
  const refusesLoopback = family === 'ip6' && state.filtersBridges;
  const { address, ip } = FAMILIES[family];
  const ofFamily = (all: readonly string[] = []) =>
    all.filter((one) => one.includes(':') === (family === 'ip6')).map(address);
  const denials = ofFamily(state.replyOnly).map(
    (source) => rule`${ip} saddr ${source} iifname @bridges ct direction original drop`,
  );
  const denialHook = rule`type filter hook prerouting priority mangle; policy accept;`;
  const published = portRules(state.filledMaps, family);
  const overrides = (state.overriddenPorts ?? []).map((one) => rule`tcp dport ${port(one)} return`);
  return {
    family,
    table: TABLE,
    maps: {
      bridges: {
        type: rule`ifname`,
        elements: Object.fromEntries(bridges.map((bridge) => [device(bridge.device), rule``])),
      },
      ...published.maps,
    },
    chains: {
      published: { rules: [...overrides, ...published.rules] },
      guard: {
        hook: rule`type filter hook prerouting priority raw; policy accept;`,
        // route_localnet is on for our bridges, so loopback addresses must be kept out by rule.
        rules: family === 'ip' ? [rule`iifname @bridges ip daddr 127.0.0.0/8 drop`] : [],
      },
      prerouting: {
        hook: rule`type nat hook prerouting priority dstnat; policy accept;`,
        rules: [
          // DNAT comes before the routing step that drops a neighbour's packets for loopback addresses.
          ...(family === 'ip' ? [rule`ip daddr 127.0.0.0/8 return`] : []),
          rule`fib daddr type local jump published`,
        ],
      },
      output: {
        hook: rule`type nat hook output priority -100; policy accept;`,
        rules: [
          ...(refusesLoopback ? [rule`ip6 daddr ::1 return`] : []),
          rule`fib daddr type local jump published`,
        ],
      },
      ...(refusesLoopback ? { loopback: loopbackRefusal(overrides, published.matches) } : {}),
      ...(denials.length > 0 ? { replies_only: { hook: denialHook, rules: denials } } : {}),
      ...(state.ingressTunnel && tunnelGuards(state.ingressTunnel)),
      return_path: returnPathChain(bridges, family),
      forward: forwardChain(bridges, family, state.policy),
      postrouting: postroutingChain(bridges, family, ofFamily(state.ingressAddresses)),
    },
  };
}

/**
 * A container's own VXLAN packets would enter the ingress network past its bridge's rules, and masquerading
 * would take them through the nodes' firewalls. A swarm that is nested on one of our bridges keeps working.
 */
function tunnelGuards({ port, vni }: Tunnel): Record<string, NftChain> {
  const forged = rule`udp dport ${port} @th,96,24 ${vni} iifname @bridges`;
  return {
    tunnel_input: {
      hook: rule`type filter hook input priority filter; policy accept;`,
      rules: [rule`${forged} drop`],
    },
    tunnel_forward: {
      hook: rule`type filter hook forward priority filter; policy accept;`,
      rules: [rule`${forged} oifname != @bridges drop`],
    },
  };
}

/**
 * Answers to who asked `::1` get that address back inside the bridge already, and the kernel takes none
 * for it that come in through a device. So there the client hears at once that it must ask 127.0.0.1.
 */
function loopbackRefusal(overrides: readonly RuleText[], published: readonly RuleText[]): NftChain {
  return {
    hook: rule`type filter hook output priority filter; policy accept;`,
    rules: [
      ...overrides,
      ...published.map((match) => rule`ip6 daddr ::1 ct state new ${match} reject`),
    ],
  };
}

/** The bridges that have a family, with the subnets of that family. */
export function bridgesOf(
  { bridges }: Pick<HostState, 'bridges'>,
  family: Family,
): readonly HostBridge[] {
  if (family === 'ip') return bridges;
  return bridges.flatMap((bridge) => (bridge.ipv6 ? [{ ...bridge, subnet: bridge.ipv6 }] : []));
}

/** A container is reached from outside its bridge only through a published port. */
function forwardChain(
  bridges: readonly HostBridge[],
  family: Family,
  policy: ForwardPolicy | undefined,
): NftChain {
  const { ip, subnet } = FAMILIES[family];
  const hostSide = subnet(family === 'ip' ? HOST_SIDE : HOST_SIDE_IPV6);
  const internal = bridges.filter((bridge) => bridge.internal).map((b) => device(b.device));
  const all = bridges.map((bridge) => device(bridge.device));
  return {
    hook: rule`type filter hook forward priority filter; policy accept;`,
    rules: [
      rule`ct state established,related accept`,
      ...internal.map((name) => rule`iifname ${name} oifname != ${name} drop`),
      ...all.map((name) => rule`oifname ${name} iifname != ${name} ct status & dnat == 0 drop`),
      // The ingress sandbox is on a bridge with containers.
      rule`oifname @bridges ${ip} daddr ${hostSide} ct status & dnat == 0 drop`,
      ...forwardPolicyRules(policy, family),
    ],
  };
}

/**
 * Out of the bridge with the host's address. Into it, only what the host itself or a container of
 * the same bridge sends to a published port is masked: the answer would take another way back.
 */
function postroutingChain(
  bridges: readonly HostBridge[],
  family: Family,
  ingressAddresses: readonly RuleText[],
): NftChain {
  const { address, ip, subnet } = FAMILIES[family];
  const gateway = rule`oifname ${device(GATEWAY_NETWORK)} ct status dnat`;
  const clients = bridges.some((bridge) => bridge.device === GATEWAY_NETWORK)
    ? [
        ...ingressAddresses.map((own) => rule`${ip} saddr ${own} ${gateway} masquerade`),
        // Sandboxes on the gateway bridge route replies by connection, so these clients keep their addresses.
        rule`${IS_EXTERNAL} ${gateway} accept`,
      ]
    : [];
  const rules = bridges.flatMap((bridge) => {
    if (bridge.internal || !bridge.subnet) return [];
    const [name, inside] = [device(bridge.device), subnet(bridge.subnet)];
    const source = bridge.snatAddress?.[family];
    const mask = source ? rule`snat to ${address(source)}` : rule`masquerade`;
    return [
      ...(bridge.masquerade ? [rule`${ip} saddr ${inside} oifname != ${name} ${mask}`] : []),
      rule`oifname ${name} ct status dnat fib saddr type local masquerade`,
      rule`oifname ${name} ct status dnat ${ip} saddr ${inside} masquerade`,
    ];
  });
  return {
    hook: rule`type nat hook postrouting priority srcnat; policy accept;`,
    rules: [...clients, ...rules],
  };
}
