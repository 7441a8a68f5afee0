import { isOrdinal } from '../../common/net/dual-stack.ts';
import { addressesOf, linkLocalOf } from '../base/dual-stack.ts';
import { bounds, formatIp, ipOf, macOf, parseCidr } from '../base/ipv4.ts';
import { TABLE } from '../base/names.ts';
import type { NetworkConfig, SubnetConfig } from '../base/types.ts';
import {
  address,
  device,
  hardwareAddress,
  ipv6Address,
  ipv6Number,
  joined,
  type RuleText,
  rule,
  word,
} from '../kernel/nftables/rule-text.ts';
import type { NftChain, Ruleset } from '../kernel/nftables/ruleset.ts';
import { type LocalEndpoint, segmentsOf, vxlanNames } from './plan.ts';

/** Questions for neighbours and routers, answers, and better advice. */
const NEIGHBOUR_DISCOVERY = rule`icmpv6 type { nd-router-solicit, nd-router-advert, nd-neighbor-solicit, nd-neighbor-advert, nd-redirect }`;

/** `DroppedFrames` says in the log who sent them. The counts are no part of what `TableWriter` compares. */
const DROP = rule`counter drop`;

/**
 * What an overlay's bridge takes, by the port that it comes in through. ARP and its like believe whoever
 * speaks, and a bridge sends packets to where their receiver was heard last. So other nodes and strangers,
 * who come by VXLAN, may say nothing of who has an address, and a container only what is true of itself.
 */
export function portSecurityRules(
  network: NetworkConfig,
  endpoints: Iterable<LocalEndpoint>,
  ports: ReadonlyMap<string, LocalEndpoint>,
  exempt: Iterable<string> = [],
): Ruleset {
  const chains = new Map<string, NftChain>([
    ...segmentsOf(network).flatMap((subnet, index) => {
      const rules = tunnelRules(network.ingress ? network.subnets : [subnet]);
      return vxlanNames(index, network).map((name) => [name, { rules }] as const);
    }),
    ...[...ports].map(
      ([port, endpoint]) => [port, { rules: endpointRules(network, endpoint) }] as const,
    ),
  ]);
  // Not those of gateways: they are the same on all nodes, route from one subnet to another, and are not learned.
  const local = new Set([...endpoints].map(({ mac }) => mac));
  return {
    family: 'bridge',
    table: TABLE,
    maps: {
      ports: {
        type: rule`ifname : verdict`,
        elements: Object.fromEntries(
          [...chains.keys()].map((port) => [device(port), rule`goto ${word(port)}`]),
        ),
      },
      local: {
        type: rule`ether_addr`,
        elements: Object.fromEntries([...local].map((mac) => [hardwareAddress(mac), rule``])),
      },
    },
    chains: {
      ports: {
        hook: rule`type filter hook prerouting priority -200; policy accept;`,
        rules: [rule`iifname vmap @ports`],
      },
      // The bridge itself knows its neighbours, too. `gateway` alone is a keyword of nft 1.0.2.
      gateway_input: {
        hook: rule`type filter hook input priority -200; policy accept;`,
        rules: [
          rule`iifname "vxlan*" ether type arp drop`,
          rule`iifname "vxlan*" ${NEIGHBOUR_DISCOVERY} drop`,
        ],
      },
      ...(network.ingress && { isolation: isolationChain([...vxlanNames(0, network), ...exempt]) }),
      ...Object.fromEntries(chains),
    },
  };
}

/**
 * Only load balancers and proxies open TCP connections on the ingress network. A task can bypass the rules of its
 * own namespace, but not these. They name the trusted ports, so they cover a new task from its first frame.
 */
function isolationChain(trusted: readonly string[]): NftChain {
  return {
    hook: rule`type filter hook prerouting priority -190; policy accept;`,
    rules: [
      ...trusted.map((port) => rule`iifname ${device(port)} accept`),
      rule`tcp flags & (syn | ack) == syn drop`,
      // VLAN tags and tiny fragments (RFC 1858) would hide the flags.
      rule`ether type != { ip, ip6, arp } drop`,
      rule`ip protocol tcp ip frag-off & 0x1fff == 1 drop`,
    ],
  };
}

/**
 * For what comes out of a VXLAN device. Its own answers for the containers of other nodes do too, and they
 * alone are for the device itself: nobody knows its hardware address.
 */
function tunnelRules(subnets: readonly SubnetConfig[]): RuleText[] {
  const outside = subnets.map(({ subnet }) => {
    const { first, last } = bounds(parseCidr(subnet));
    const [lowest, highest] = [first, last].map((ip) => hardwareAddress(macOf(formatIp(ip))));
    return rule`ether saddr != ${lowest!}-${highest!}`;
  });
  return [
    rule`${joined(outside, ' ')} ${DROP}`,
    rule`ether saddr @local ${DROP}`,
    rule`meta pkttype host accept`,
    rule`ether type arp ${DROP}`,
    // Not counted: balancers of other nodes say it of each packet that they lead back into the network.
    rule`icmpv6 type nd-redirect drop`,
    rule`${NEIGHBOUR_DISCOVERY} ${DROP}`,
    rule`icmp type redirect ${DROP}`,
  ];
}

function endpointRules(network: NetworkConfig, endpoint: LocalEndpoint): RuleText[] {
  const mac = hardwareAddress(endpoint.mac);
  const addresses = addressesOf(network, endpoint.address).map(ipOf);
  const ipv4 = isOrdinal(endpoint.address) ? [] : [address(ipOf(endpoint.address))];
  const ipv6 = addresses.filter((ip) => ip.includes(':'));
  return [
    rule`ether saddr != ${mac} ${DROP}`,
    ...ipv4.flatMap((ip) => [
      rule`icmp type redirect ${DROP}`,
      rule`ip saddr ${ip} accept`,
      rule`arp saddr ip ${ip} accept`,
    ]),
    ...(ipv6.length > 0 ? ipv6Rules([...ipv6, linkLocalOf(mac)]) : []),
    DROP,
  ];
}

function ipv6Rules(own: readonly string[]): RuleText[] {
  const sources = joined(['::', ...own].map(ipv6Address), ', ');
  // nft 1.0.6 has no name for the address that an advertisement is about.
  const targets = joined(own.map(ipv6Number), ', ');
  return [
    rule`icmpv6 type { nd-router-advert, nd-redirect } ${DROP}`,
    rule`icmpv6 type nd-neighbor-advert @th,64,128 != { ${targets} } ${DROP}`,
    rule`ip6 saddr { ${sources} } accept`,
  ];
}
