import { append } from '../../common/base/group-by.ts';
import { ordinalsOf, pairedIpv6Of } from '../../common/net/dual-stack.ts';
import { formatIp, ipOf, parseIp } from '../base/ipv4.ts';
import type { HostBridge } from '../bridge/host-rules.ts';
import type { Device } from '../kernel/nftables/packet.ts';
import type { HookedPacket, Link, Route } from '../kernel/types.ts';

/** Traffic that foreign chains must accept, and the rule match that selects it. */
export interface RequiredTraffic extends HookedPacket {
  readonly what: 'containers' | 'nodes';
  /** As in `iifname "swarm0"`. */
  readonly key: string;
  readonly value: string;
}

export interface HostFacts {
  readonly bridges: readonly HostBridge[];
  readonly links: readonly Link[];
  readonly routes: readonly Route[];
  readonly ipv6: { readonly routes: readonly Route[] };
  /** The ports that receive traffic from other nodes; absent without peers. */
  readonly swarm?: {
    readonly gossip: number;
    readonly dataPath: number;
    /** The port for each kind of encryption, if this node has such a network. */
    readonly esp?: number;
    readonly wireguard?: number;
    /** The nodes communicate over IPv6. */
    readonly isIpv6?: boolean;
  };
}

/** An arbitrary port that firewalls are unlikely to have a rule for. */
const SOME_PORT = 50_000;

/** The first packets of the connections that must pass the host's default-route interface. */
export function requiredTraffic({
  bridges,
  links,
  routes,
  ipv6,
  swarm,
}: HostFacts): RequiredTraffic[] {
  const named = (name: string | undefined): { device?: Device } => {
    const link = links.find((entry) => entry.name === name);
    return link ? { device: { name: link.name, index: link.index } } : {};
  };
  const { device: outside } = named(routes.find(({ to }) => to === '0.0.0.0/0')?.dev);
  const common = { protocol: 'tcp', isTranslated: false } as const;
  const { device: outsideByIpv6 } = named(ipv6UplinkOf(ipv6.routes, bridges));
  const crossingsOf = (
    bridge: HostBridge,
    subnet: string,
    uplink: Device | undefined,
  ): RequiredTraffic[] => {
    const { device } = named(bridge.device);
    if (!device || bridge.internal) return [];
    const container = firstContainerIn(subnet);
    const need = { what: 'containers', hook: 'forward', value: `"${bridge.device}"` } as const;
    const family = subnet.includes(':') ? { isIpv6: true } : {};
    const crossing = { ...common, ...family, destinationPort: SOME_PORT };
    const sent = { ...crossing, source: container, input: device };
    const received = { ...crossing, destination: container, output: device, isTranslated: true };
    return [
      { ...need, key: 'iifname', packet: { ...sent, ...(uplink ? { output: uplink } : {}) } },
      { ...need, key: 'oifname', packet: { ...received, ...(uplink ? { input: uplink } : {}) } },
    ];
  };
  const crossings = bridges.flatMap((bridge) => [
    ...(bridge.subnet ? crossingsOf(bridge, bridge.subnet, outside) : []),
    // The gateway bridge has IPv6 on most hosts, but a host without IPv6 connectivity may drop it all.
    ...(bridge.ipv6 && outsideByIpv6 ? crossingsOf(bridge, bridge.ipv6, outsideByIpv6) : []),
  ]);
  if (!swarm) return crossings;
  const { isIpv6 = false } = swarm;
  const uplink = isIpv6 ? named(ipv6.routes.find(({ to }) => to === '::/0')?.dev).device : outside;
  const arriving = {
    ...common,
    ...(isIpv6 ? { isIpv6 } : {}),
    ...(uplink ? { input: uplink } : {}),
  };
  const arrival = (protocol: 'tcp' | 'udp', destinationPort: number): RequiredTraffic => ({
    what: 'nodes',
    hook: 'input',
    key: `${protocol} dport`,
    value: String(destinationPort),
    packet: { ...arriving, protocol, destinationPort },
  });
  const arrivals = [
    arrival('tcp', swarm.gossip),
    arrival('udp', swarm.dataPath),
    ...(swarm.wireguard === undefined ? [] : [arrival('udp', swarm.wireguard)]),
  ];
  if (swarm.esp === undefined) return [...crossings, ...arrivals];
  // Packets pass the input hook twice: as ESP, and decrypted.
  const packet = { ...arriving, protocol: 'esp' } as const;
  const esp = { what: 'nodes', hook: 'input', key: 'meta l4proto', value: 'esp', packet } as const;
  return [...crossings, ...arrivals, arrival('udp', swarm.esp), esp];
}

/** The device of the IPv6 default route, or else of any route that is not ours. */
function ipv6UplinkOf(
  routes: readonly Route[],
  bridges: readonly HostBridge[],
): string | undefined {
  const ours = ['lo', ...bridges.map(({ device }) => device)];
  const others = routes.filter(({ dev }) => !ours.includes(dev));
  return (others.find(({ to }) => to === '::/0') ?? others[0])?.dev;
}

function firstContainerIn(subnet: string): string {
  if (!subnet.includes(':')) return formatIp(parseIp(ipOf(subnet)) + 2);
  return pairedIpv6Of('0.0.0.2', { ipv4: ordinalsOf(subnet), ipv6: subnet });
}

/**
 * One warning per dropping chain, with the commands that allow the traffic. `droppingChains` has the chains
 * that drop each of `needs`.
 */
export function firewallWarnings(
  needs: readonly RequiredTraffic[],
  droppingChains: readonly (readonly string[])[],
): string[] {
  const dropped = new Map<string, RequiredTraffic[]>();
  for (const [index, need] of needs.entries()) {
    for (const chain of droppingChains[index] ?? []) append(dropped, chain, need);
  }
  return [...dropped].map(([chain, missing]) => {
    const [family, table, name] = chain.split(' ');
    const keys = [...new Set(missing.map(({ key }) => key))];
    const commands = keys.map((key) => {
      const values = missing.filter((need) => need.key === key).map(({ value }) => value);
      return `nft insert rule ${chain} ${key} '{ ${[...new Set(values)].join(', ')} }' accept`;
    });
    const whose = missing[0]?.what === 'nodes' ? 'traffic from other nodes' : 'container traffic';
    return (
      `Chain ${name} of the nftables table ${family} ${table} drops ${whose}. ` +
      `To allow it, run: ${commands.join('; ')}`
    );
  });
}
