import { TABLE } from '../base/names.ts';
import {
  FAMILIES,
  type Family,
  joined,
  PORT_IN_RANGES,
  port,
  portRange,
  protocol,
  type RuleText,
  rule,
  word,
} from '../kernel/nftables/rule-text.ts';
import type { NftChain, Ruleset } from '../kernel/nftables/ruleset.ts';
import { clientSlots } from './client-slots.ts';
import { choosesByIpvs, markOfPort, markOfService } from './ipvs.ts';
import type { Backend, BalancerPlan, BalancerScheduler, PublishedPort } from './types.ts';

/** The balancer's interface on its network; published ports come in through another one. */
const NETWORK_DEVICE = rule`"eth0"`;
/** Of a packet with TCP in it. */
const HEADERS = { ip: 40, ip6: 60 } as const;
/** At 98 and 99 IPVS takes its own of what comes in. */
const AFTER_IPVS = 101;
/** Any number. Without one, the kernel draws another for each rule that it is given. */
const CLIENT_SEED = 1;

/**
 * Balancing with nftables maps: one lookup finds the service, one more the backend. A connection
 * keeps its backend through conntrack, whatever becomes of the maps: that is how weight 0 drains.
 *
 * All services have one map of backends, and one rule that reads it. The kernel compares each new map
 * with all that a table has, and each rule that reads a map with all its elements: 10,000 services with
 * maps or such rules of their own took it 40 s.
 */
export function balancerRuleset(
  plan: BalancerPlan,
  family: Family = 'ip',
  { byIpvs = false } = {},
): Ruleset {
  const { address, ip, type } = FAMILIES[family];
  const usesMarks = byIpvs && choosesByIpvs(plan);
  const services = plan.services.map(({ vip, backends }) => ({
    key: address(vip),
    chain: rule`vip-${word(vip.replaceAll(':', '_'))}`,
    backends,
    mark: usesMarks ? markOfService(vip) : undefined,
  }));
  const drawn = plan.scheduler === 'rr' ? plan.services : [];
  const ports = everywhere(plan).map((published) => ({
    key: portKey(published),
    chain: rule`port-${protocol(published.protocol)}-${port(published.port)}`,
    backends: published.backends,
    mark: usesMarks ? markOfPort(published) : undefined,
    isRange: published.last !== undefined,
  }));
  const ranges = ports.filter(({ isRange }) => isRange);
  const hidden = plan.ports.filter(({ snat }) => snat).map(portKey);
  const own = address(plan.address);
  const somewhere = somewhereRules(plan, family);
  return {
    family,
    table: TABLE,
    maps: {
      ...somewhere.maps,
      services: { type: rule`${type} : verdict`, elements: verdicts(services) },
      backends: {
        type: rule`${type} . mark : ${type}`,
        elements: Object.fromEntries(
          drawn.flatMap(({ vip, backends }) =>
            weightedSlots(backends).map((ip, slot) => [`${address(vip)} . ${slot}`, address(ip)]),
          ),
        ),
      },
      ports: {
        type: rule`inet_proto . inet_service : verdict`,
        elements: verdicts(ports.filter(({ isRange }) => !isRange)),
      },
      port_ranges: {
        type: rule`inet_proto . inet_service : verdict; flags interval`,
        elements: verdicts(ranges),
      },
      hidden: {
        type: rule`inet_proto . inet_service; flags interval`,
        elements: Object.fromEntries(hidden.map((key) => [key, rule``])),
      },
    },
    chains: {
      backends: { rules: [rule`dnat to ${ip} daddr . meta mark map @backends`] },
      ...Object.fromEntries(
        services.map(({ chain, backends, mark }) => [
          chain,
          marked(serviceChain(backends, plan.scheduler, family), mark),
        ]),
      ),
      ...Object.fromEntries(
        ports.map(({ chain, backends, mark }) => [
          chain,
          marked(backendChain(backends, plan.scheduler, family), mark),
        ]),
      ),
      prerouting: {
        hook: rule`type nat hook prerouting priority dstnat; policy accept;`,
        rules: [
          rule`meta l4proto { tcp, udp, sctp } ${ip} daddr vmap @services`,
          rule`iifname != ${NETWORK_DEVICE} meta l4proto . th dport vmap @ports`,
          ...(ranges.length > 0
            ? [rule`iifname != ${NETWORK_DEVICE} ${PORT_IN_RANGES} vmap @port_ranges`]
            : []),
        ],
      },
      ...somewhere.chains,
      ...(plan.ports.length > 0 ? { clamp: clampChain(plan.mtu - HEADERS[family]) } : {}),
      ...refusals(),
      postrouting: {
        hook: rule`type nat hook postrouting priority srcnat; policy accept;`,
        rules: [
          // Answers must come back here to get the service's address again.
          ...(services.length > 0
            ? [rule`oifname ${NETWORK_DEVICE} ct status dnat snat to ${own}`]
            : []),
          ...(services.length > 0 && usesMarks
            ? [rule`oifname ${NETWORK_DEVICE} meta mark != 0 snat to ${own}`]
            : []),
          ...(plan.ports.length > 0
            ? [rule`oifname ${NETWORK_DEVICE} ${PORT_IN_RANGES} @hidden snat to ${own}`]
            : []),
        ],
      },
    },
  };
}

/** The ports that are published on every address of the node. */
function everywhere({ ports }: BalancerPlan): PublishedPort[] {
  return ports.filter(({ on }) => !on);
}

/** What leads the other ports to their backends, each in the service that is published there. */
function somewhereRules(
  plan: BalancerPlan,
  family: Family = 'ip',
): Pick<Ruleset, 'maps' | 'chains'> {
  const { address, ip, type } = FAMILIES[family];
  const ports = plan.ports.flatMap((published) => {
    if (!published.on) return [];
    const key = rule`${address(published.on.address)} . ${portKey(published)}`;
    const chain = rule`port-${word(key.replaceAll(' . ', '-').replaceAll(':', '_'))}`;
    return [{ key, chain, backends: published.backends }];
  });
  return {
    maps: {
      ports_on: {
        type: rule`${type} . inet_proto . inet_service : verdict; flags interval`,
        elements: verdicts(ports),
      },
    },
    chains: {
      ...Object.fromEntries(
        ports.map(({ chain, backends }) => [chain, backendChain(backends, plan.scheduler, family)]),
      ),
      ...(ports.length > 0
        ? {
            prerouting_on: {
              hook: rule`type nat hook prerouting priority dstnat - 1; policy accept;`,
              rules: [
                rule`iifname != ${NETWORK_DEVICE} ${ip} daddr . ${PORT_IN_RANGES} vmap @ports_on`,
              ],
            },
          }
        : {}),
    },
  };
}

/**
 * Clients and tasks do not know of the smaller packets between them. Both learn it from the largest
 * segment that the other announces, since messages about too large packets are often lost.
 */
function clampChain(segment: number): NftChain {
  return {
    hook: rule`type filter hook postrouting priority mangle; policy accept;`,
    rules: [rule`tcp flags & (syn | rst) == syn tcp option maxseg size set ${segment}`],
  };
}

/**
 * What was led to no backend is refused before the connection tracker keeps it. Else its flow would
 * miss the backends that come later, for as long as the client goes on sending. To a client of TCP the
 * kernel says itself that nothing listens here, and forgets the connection.
 */
function refusals(): Record<string, NftChain> {
  return {
    input: {
      hook: rule`type filter hook input priority ${AFTER_IPVS}; policy accept;`,
      rules: [rule`meta l4proto { udp, sctp } reject`],
    },
    // To an address that was a service's, and is not ours any more.
    forward: {
      hook: rule`type filter hook forward priority filter; policy accept;`,
      rules: [rule`ct direction original ct status & dnat == 0 reject`],
    },
  };
}

/** IPVS takes connections with a mark, on their way to where they were sent. */
function marked(chain: NftChain, mark: number | undefined): NftChain {
  if (mark === undefined || chain.rules.length === 0) return chain;
  return { rules: [rule`meta l4proto tcp meta mark set ${mark} accept`, ...chain.rules] };
}

/** What draws a number for a backend in the map of all services. */
function serviceChain(
  backends: readonly Backend[],
  scheduler: BalancerScheduler,
  family: Family,
): NftChain {
  const { length } = weightedSlots(backends);
  if (length === 0 || scheduler === 'sh') return backendChain(backends, scheduler, family);
  return { rules: [rule`meta mark set numgen inc mod ${length} goto backends`] };
}

/** Without a backend the packet stays here, where it is refused. */
function backendChain(
  backends: readonly Backend[],
  scheduler: BalancerScheduler,
  family: Family,
): NftChain {
  const live = backends.filter(takesConnections);
  if (live.length === 0) return { rules: [] };
  const { address } = FAMILIES[family];
  const addresses = new Map(live.map(({ ip }) => [ip, address(ip)]));
  const slots = scheduler === 'sh' ? clientSlots(live) : weightedSlots(live);
  const elements = slots.map((ip, slot) => rule`${slot} : ${addresses.get(ip) ?? address(ip)}`);
  const number =
    scheduler === 'sh'
      ? rule`jhash ${word(family)} saddr mod ${slots.length} seed ${CLIENT_SEED}`
      : rule`numgen inc mod ${slots.length}`;
  return { rules: [rule`dnat to ${number} map { ${joined(elements, ', ')} }`] };
}

/** Each backend has as many consecutive turns as its weight. */
function weightedSlots(backends: readonly Backend[]): string[] {
  const live = backends.filter(takesConnections);
  return live.flatMap(({ ip, weight }) => Array<string>(weight).fill(ip));
}

function takesConnections({ standby, weight }: Backend): boolean {
  return weight > 0 && !standby;
}

function portKey(published: PublishedPort): RuleText {
  const { port, last } = published;
  return rule`${protocol(published.protocol)} . ${portRange(port, last)}`;
}

function verdicts(
  entries: readonly { key: RuleText; chain: RuleText }[],
): Record<string, RuleText> {
  return Object.fromEntries(entries.map(({ key, chain }) => [key, rule`goto ${chain}`]));
}
