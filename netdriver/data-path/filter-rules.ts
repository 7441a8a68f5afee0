import { isIP } from 'node:net';
import { DATA_PATH_LIMITS } from '../../common/limits/data-path.ts';
import { hostOf } from '../../common/net/ip-port.ts';
import type { GossipPeer } from '../../proto/gen/swarm/dispatcher.ts';
import { VXLAN_TABLE } from '../base/names.ts';
import { FAMILIES, type Family, port, rule, word } from '../kernel/nftables/rule-text.ts';
import type { Ruleset } from '../kernel/nftables/ruleset.ts';

export const SENDERS = 'senders';
/** A port probe has one byte, which is neither VXLAN nor WireGuard. */
export const PROBE = Buffer.alloc(1);
const UDP_HEADER = 8;
const PROBED_MAX = 4_096;
/** `cluster add` probes the port from a non-member with this header, which a VXLAN device discards. */
const EMPTY_HEADER = rule`@th,64,32 0`;
/** Lets such a probe pass `SourcePolicies`. */
export const PROBE_MARK = 0x7377_0001;
/** ICMP in IPv4, behind the UDP, VXLAN and Ethernet headers. */
const INNER_ICMP = rule`@th,224,16 0x0800 @th,312,8 1`;

export interface FilterState {
  readonly family: Family;
  readonly port: number;
  readonly members: readonly string[];
  /** What is dropped of non-members. Dropping only pings shows which nodes the filter would cut off. */
  readonly drops: 'all' | 'pings' | 'nothing';
  /** The port whose probes are recorded. */
  readonly probedPort?: number | undefined;
}

/** The addresses of one family that a node's VXLAN may come from: the kernel picks the source by route. */
export function sourcesOf(
  { addr, dataPathAddr, otherAddrs }: GossipPeer,
  family: Family,
): string[] {
  const all = new Set([dataPathAddr, hostOf(addr), ...(otherAddrs?.ips ?? [])]);
  return [...all].filter((ip) => isIP(ip) === (family === 'ip' ? 4 : 6) && !ip.includes('%'));
}

export function probedSet(probedPort: number): string {
  return `probed_${probedPort}`;
}

/** Runs after the host's own firewall, so it records only what that lets through. */
export function filterRules(state: FilterState): Ruleset {
  const { family, members, drops, probedPort } = state;
  const { address, ip, type } = FAMILIES[family];
  const vxlan = rule`udp dport ${port(state.port)}`;
  const stranger = rule`${vxlan} ${ip} saddr != @members`;
  const probed = probedPort === undefined ? [] : [probedPort];
  const probes = probed.map(
    (one) =>
      rule`udp dport ${port(one)} udp length ${UDP_HEADER + PROBE.length} add @${word(probedSet(one))} { ${ip} saddr }`,
  );
  const verdicts = {
    all: [rule`${stranger} drop`],
    pings: [rule`${stranger} ${INNER_ICMP} drop`],
    nothing: [],
  };
  // Masquerading would give a container's own VXLAN packets the address of a member.
  const fromContainers = [rule`"swarm*"`, rule`"br-*"`].map(
    (bridges) => rule`${vxlan} iifname ${bridges} ${ip} daddr @members drop`,
  );
  return {
    family,
    table: VXLAN_TABLE,
    maps: {
      members: { type, elements: Object.fromEntries(members.map((one) => [address(one), rule``])) },
      [SENDERS]: {
        type: rule`${type}; flags dynamic, timeout; timeout 1h; size ${DATA_PATH_LIMITS.senders.max}`,
        elements: {},
      },
      ...Object.fromEntries(
        probed.map((one) => [
          probedSet(one),
          { type: rule`${type}; flags dynamic; size ${PROBED_MAX}`, elements: {} },
        ]),
      ),
    },
    chains: {
      input: {
        hook: rule`type filter hook input priority 10; policy accept;`,
        // The verdict has its own rule, since a full set ends the rule that updates it.
        rules: [
          rule`${vxlan} ${EMPTY_HEADER} meta mark set ${PROBE_MARK} accept`,
          rule`${stranger} counter update @${word(SENDERS)} { ${ip} saddr }`,
          ...probes,
          ...verdicts[drops],
        ],
      },
      ...(drops === 'all' && {
        forward: {
          hook: rule`type filter hook forward priority 10; policy accept;`,
          rules: fromContainers,
        },
      }),
    },
  };
}
