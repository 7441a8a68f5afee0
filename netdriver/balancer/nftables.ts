import { isOrdinal } from '../../common/net/dual-stack.ts';
import { TABLE } from '../base/names.ts';
import {
  FAMILIES,
  type Family,
  port,
  portRange,
  protocol,
  type RuleText,
  rule,
  word,
} from '../kernel/nftables/rule-text.ts';
import type { NftChain, Ruleset, RulesetPart } from '../kernel/nftables/ruleset.ts';
import { RETURN_MARK } from '../kernel/return-routes.ts';
import { clientSlots, lastBytesOf } from './client-slots.ts';
import { choosesByIpvs, markOfPort, markOfService } from './ipvs.ts';
import type { Backend, BalancerPlan, PublishedPort } from './types.ts';

/** The balancer's interface on its network; published ports come in through another one. */
const NETWORK_DEVICE = rule`"eth0"`;
/** Of a packet with TCP in it. */
const HEADERS = { ip: 40, ip6: 60 } as const;
/** At 98 and 99 IPVS takes its own of what comes in. */
const AFTER_IPVS = 101;
/** Any number. Without one, the kernel draws another for each rule that it is given. */
const CLIENT_SEED = 1;
/** The conntrack mark of connections whose replies must return through the load balancer by SNAT. */
const SNAT_MARK = 1;
/** VIPs share a chain if their last 12 bits are equal. */
const VIP_BUCKETS = 4096;
/** So many consecutive ports share a chain. All longer ranges of a protocol share another. */
export const PORTS_PER_BUCKET = 32;
/** A port's slots are numbered from its number times this, so that a range needs each slot only once. */
const SLOTS_PER_PORT = 2 ** 16;
/** A round robin starts at one of its first so many slots. Each possible start costs one more map element. */
export const START_SLOTS_MAX = 64;

type FamilyPlan = Omit<BalancerPlan, 'ipv6'>;

/** The chain that some VIPs or ports share, and its element in a verdict map. */
export interface Bucket {
  readonly family: Family;
  readonly map: 'vips' | 'ports' | 'ranges';
  readonly key: RuleText;
  readonly chain: RuleText;
}

/** What a VIP or a published port adds to the table. */
export interface Target {
  /** Determines the keys of its elements. */
  readonly id: string;
  /** Its backends, by slot. */
  readonly part: RulesetPart;
  /** A short range of ports may be in two buckets. */
  readonly buckets: readonly Bucket[];
  readonly selector: Selector;
}

/** How a target's connections get a slot; see `rulesOf`. */
export interface Selector {
  /** Hands TCP to IPVS instead. */
  readonly ipvsRule: RuleText | undefined;
  /** Matches the target and draws a number. */
  readonly draw: RuleText;
  /** The number of the first slot. */
  readonly offset: number;
  /** How many slots the draw may start at. */
  readonly starts: number;
  readonly map: RuleText;
}

/**
 * The constant part of the table. A new connection jumps to the bucket of its VIP or port, where a rule draws a
 * slot, and one lookup finds that slot's backend. Conntrack then keeps the backend, whatever becomes of the
 * maps: that is how weight 0 drains.
 *
 * The numbers of chains and maps are bounded, because nft reads them all for each transaction and the kernel
 * walks them: with a chain per service, one change among 10,000 took 35 ms instead of 7.
 */
export function baseRuleset(plan: FamilyPlan, family: Family, hasPorts: boolean): Ruleset {
  const { address, ip, type } = FAMILIES[family];
  const hasPort = rule`meta l4proto { tcp, udp, sctp }`;
  const [vipMask, portMask] = [lowBits(VIP_BUCKETS - 1, family), 2 ** 16 - PORTS_PER_BUCKET];
  const map = (mapType: RuleText) => ({ type: mapType, elements: {} });
  return {
    family,
    table: TABLE,
    maps: {
      vips: map(rule`${type} : verdict`),
      ports: map(rule`inet_service : verdict`),
      ranges: map(rule`inet_proto : verdict`),
      backends: map(rule`${type} . mark : ${type}`),
      port_backends: map(rule`inet_proto . mark : ${type}`),
      bound_backends: map(rule`${type} . inet_proto . mark : ${type}`),
    },
    chains: {
      backends: {
        rules: [rule`ct mark set ${SNAT_MARK} dnat to ${ip} daddr . meta mark map @backends`],
      },
      port_backends: { rules: [rule`dnat to meta l4proto . meta mark map @port_backends`] },
      bound_backends: {
        rules: [rule`dnat to ${ip} daddr . meta l4proto . meta mark map @bound_backends`],
      },
      prerouting: {
        hook: rule`type nat hook prerouting priority dstnat; policy accept;`,
        rules: [
          rule`${hasPort} ${ip} daddr & ${vipMask} vmap @vips`,
          rule`iifname != ${NETWORK_DEVICE} ${hasPort} th dport & ${portMask} vmap @ports`,
          rule`iifname != ${NETWORK_DEVICE} meta l4proto vmap @ranges`,
        ],
      },
      ...(hasPorts ? { clamp: clampChain(plan.mtu - HEADERS[family]) } : {}),
      ...(hasPorts ? returnChains(plan, family) : {}),
      ...refusals(),
      postrouting: {
        hook: rule`type nat hook postrouting priority srcnat; policy accept;`,
        rules: isOrdinal(plan.address)
          ? []
          : [rule`oifname ${NETWORK_DEVICE} ct mark ${SNAT_MARK} snat to ${address(plan.address)}`],
      },
    },
  };
}

/** `seed` picks the slot that a round robin starts at. The kernel's counter always starts at 0. */
export function rulesOf(
  { draw, ipvsRule, map, offset, starts }: Selector,
  seed: number,
): RuleText[] {
  const own = rule`${draw} offset ${offset + (seed % starts)} goto ${map}`;
  return ipvsRule ? [ipvsRule, own] : [own];
}

/** A bucket with the rules of its targets. */
export function bucketPart(
  { chain, family, key, map }: Bucket,
  rules: readonly RuleText[],
): RulesetPart {
  return {
    family,
    elements: { [map]: { [key]: rule`jump ${chain}` } },
    chains: { [chain]: { rules } },
  };
}

/** A VIP or port without a live backend has no target: its packets stay here, and are refused. */
export function targetsOf(plan: FamilyPlan, family: Family, byIpvs: boolean): Target[] {
  const { address, ip } = FAMILIES[family];
  const usesMarks = byIpvs && choosesByIpvs(plan);
  const snat = rule` ct mark set ${SNAT_MARK}`;
  /** `key` is the key of `map` without the slot. */
  const target = (
    backends: readonly Backend[],
    init: { match: RuleText; map: RuleText; key: RuleText; offset: number; buckets: Bucket[] },
    ipvsRule: RuleText | undefined,
  ): Target[] => {
    const live = backends.filter(takesConnections);
    if (live.length === 0) return [];
    const { match, map, key, offset, buckets } = init;
    const isHashed = plan.scheduler === 'sh' && live.length > 1;
    const addresses = new Map(live.map((backend) => [backend.ip, address(backend.ip)]));
    const slots = isHashed ? clientSlots(live) : weightedSlots(live);
    const elements: Record<string, RuleText> = {};
    const starts = isHashed ? 1 : Math.min(slots.length, START_SLOTS_MAX);
    // The first slots repeat after the last, so that a round from any start has each backend's turns.
    for (const [slot, one] of [...slots, ...slots.slice(0, starts - 1)].entries()) {
      elements[`${key} . ${offset + slot}`] = addresses.get(one) ?? address(one);
    }
    const number = isHashed
      ? rule`jhash ${ip} saddr mod ${slots.length} seed ${CLIENT_SEED}`
      : rule`numgen inc mod ${slots.length}`;
    const draw = rule`${match} meta mark set ${number}`;
    const selector = { ipvsRule: usesMarks ? ipvsRule : undefined, draw, offset, starts, map };
    const part = { family, elements: { [map]: elements } };
    return [{ id: `${family} ${map} ${key} ${offset}`, part, buckets, selector }];
  };
  const services = plan.services.flatMap(({ vip, backends }) => {
    const key = address(vip);
    const match = rule`${ip} daddr ${key}`;
    const init = { match, map: rule`backends`, key, offset: 0, buckets: [vipBucket(vip, family)] };
    return target(
      backends,
      init,
      toIpvs(rule`${match} meta l4proto tcp${snat}`, markOfService(vip)),
    );
  });
  const ports = plan.ports.flatMap((published) => {
    const { backends, on, last } = published;
    const name = protocol(published.protocol);
    const ofPort = rule`${name} dport ${portRange(published.port, last)}${published.snat ? snat : rule``}`;
    const offset = published.port * SLOTS_PER_PORT;
    const init = on
      ? {
          match: rule`${ip} daddr ${address(on.address)} iifname != ${NETWORK_DEVICE} ${ofPort}`,
          map: rule`bound_backends`,
          key: rule`${address(on.address)} . ${name}`,
          buckets: [vipBucket(on.address, family)],
        }
      : {
          match: ofPort,
          map: rule`port_backends`,
          key: name,
          buckets: portBuckets(published, family),
        };
    return target(backends, { ...init, offset }, toIpvs(ofPort, markOfPort(published)));
  });
  return [...services, ...ports];
}

/** IPVS takes connections with a mark, on their way to where they were sent. */
function toIpvs(match: RuleText, mark: number | undefined): RuleText | undefined {
  return mark === undefined ? undefined : rule`${match} meta mark set ${mark} accept`;
}

function vipBucket(vip: string, family: Family): Bucket {
  const number = lastBytesOf(vip) % VIP_BUCKETS;
  return { family, map: 'vips', key: lowBits(number, family), chain: rule`vips-${number}` };
}

function portBuckets(published: PublishedPort, family: Family): Bucket[] {
  const { port: first, last = first } = published;
  if (last - first >= PORTS_PER_BUCKET) {
    const key = protocol(published.protocol);
    return [{ family, map: 'ranges', key, chain: rule`ranges-${key}` }];
  }
  const buckets: Bucket[] = [];
  for (let at = first - (first % PORTS_PER_BUCKET); at <= last; at += PORTS_PER_BUCKET) {
    buckets.push({ family, map: 'ports', key: port(at), chain: rule`ports-${at}` });
  }
  return buckets;
}

/** The address that has only these low 16 bits. */
function lowBits(bits: number, family: Family): RuleText {
  return family === 'ip'
    ? rule`0.0.${bits >> 8}.${bits & 0xff}`
    : rule`::${word(bits.toString(16))}`;
}

/** Replies go back to the host, even if the client's address lies in one of this namespace's subnets. */
function returnChains(plan: FamilyPlan, family: Family): Record<string, NftChain> {
  const { address, ip } = FAMILIES[family];
  const mark = rule`meta mark set ${RETURN_MARK}`;
  return {
    return_forwarded: {
      hook: rule`type filter hook prerouting priority mangle; policy accept;`,
      rules: [rule`iifname ${NETWORK_DEVICE} ct direction reply ${mark}`],
    },
    // The relay's replies, resets and ICMP errors.
    return_local: {
      hook: rule`type route hook output priority mangle; policy accept;`,
      rules: [rule`ct direction reply ct original ${ip} daddr != ${address(plan.address)} ${mark}`],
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

/** Each backend has as many consecutive turns as its weight. */
function weightedSlots(backends: readonly Backend[]): string[] {
  return backends.flatMap(({ ip, weight }) => Array<string>(weight).fill(ip));
}

function takesConnections({ backup, weight }: Backend): boolean {
  return weight > 0 && !backup;
}
