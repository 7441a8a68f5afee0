import { invalid } from '../../../common/base/errors.ts';
import {
  contains,
  formatIp,
  formatSubnet,
  overlaps,
  parseIp,
  parseSubnet,
  type Subnet,
} from '../../../common/net/cidr.ts';
import { canPairAll, isOrdinal, pairedIpv6Of } from '../../../common/net/dual-stack.ts';
import type { Network } from '../../../proto/gen/swarm/objects.ts';
import { type IPAMConfig, IPFamily } from '../../../proto/gen/swarm/types.ts';
import { driverOf, isIngress, isOverlay } from '../../model/networks/networks.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { hosts, rangeOf } from './addresses.ts';
import { poolOverlap } from './errors.ts';
import { defaultIngressSubnet, nextIngressSubnet, nextSubnet, refuseOverlap } from './subnets.ts';
import { takeVxlanIds, VXLAN_IDS_OPTION } from './vni.ts';

const UNUSABLE = ['127.0.0.0/8', '169.254.0.0/16', '224.0.0.0/3'].flatMap(
  (text) => parseSubnet(text) ?? [],
);

/**
 * What a network needs of the cluster: for an overlay its subnets, gateways and VXLAN ids, for any
 * other driver nothing. Returns the network to write in the same transaction.
 * Throws SWM_INVALID_ARGUMENT for what cannot be had, SWM_RESOURCE_EXHAUSTED when the pools are.
 */
export function allocateNetwork(tx: WriteTx, network: Network): Network {
  const name = driverOf(network);
  if (!isOverlay(network)) {
    const options = { ...network.spec?.driverConfig?.options };
    return { ...network, driverState: { name, options } };
  }

  const configs = allocateConfigs(tx, network);
  const ipv4 = configs.filter(({ family }) => family === IPFamily.IPV4).length;
  const ids = takeVxlanIds(tx, network, ipv4 || configs.length);
  const options = { ...network.spec?.driverConfig?.options, [VXLAN_IDS_OPTION]: ids.join(',') };
  const ipam = network.spec?.ipam?.driver;
  const driver = { name: ipam?.name || 'default', options: { ...ipam?.options } };
  return { ...network, driverState: { name, options }, ipam: { driver, configs } };
}

/** The ingress network with one more IPv4 subnet, `wanted` or else a free one, and its IPv6 pair if it needs one. */
export function withAddedSubnet(tx: ReadTx, network: Network, wanted: string): Network {
  const subnet = wanted ? checkedSubnet(wanted) : nextIngressSubnet(tx);
  if (subnet.family !== 4) throw invalid(`invalid subnet ${wanted}: it must be IPv4`);
  if (UNUSABLE.some((range) => overlaps(range, subnet))) {
    throw invalid(
      `invalid subnet ${wanted}: it has loopback, link-local, multicast or reserved addresses`,
    );
  }
  refuseOverlap(tx, subnet);
  const old = network.ipam?.configs ?? [];
  const ipv6 = old.some(({ family }) => family === IPFamily.IPV6) ? [nextSubnet(tx, 6)] : [];
  const configs = [...old, ...[subnet, ...ipv6].map((one) => complete(undefined, one))];
  return { ...network, ipam: { ...network.ipam, configs } };
}

/** The user's subnets, each checked, and an automatic one for a family that has none. */
function allocateConfigs(tx: ReadTx, network: Network): IPAMConfig[] {
  const wanted = network.spec?.ipam?.configs ?? [];
  if (network.spec?.ipv4Disabled) return [allocateIpv6(tx, wanted)];
  const configs: IPAMConfig[] = [];
  const taken: Subnet[] = [];
  for (const config of wanted) {
    const subnet = config.subnet ? checkedSubnet(config.subnet) : freeSubnet(tx, config, taken);
    refuseOverlap(tx, subnet);
    const own = taken.find((other) => overlaps(other, subnet));
    if (own) throw poolOverlap(formatSubnet(subnet), formatSubnet(own), undefined);
    taken.push(subnet);
    configs.push(complete(config, subnet));
  }
  const has = (family: 4 | 6) => taken.some((subnet) => subnet.family === family);
  if (!has(4)) {
    // A subnet that the user chose for IPv6 may be too small to pair with a /16.
    const preferred = isIngress(network) && !has(6) ? defaultIngressSubnet(tx) : undefined;
    configs.unshift(complete(undefined, preferred ?? nextSubnet(tx, 4)));
  }
  if (network.spec?.ipv6Enabled && !has(6)) {
    for (const _ of [...configs]) {
      const subnet = nextSubnet(tx, 6, taken);
      taken.push(subnet);
      configs.push(complete(undefined, subnet));
    }
  }
  checkPairs(configs);
  checkRanges(configs);
  return configs;
}

/** Of a network with IPv6 alone. It has one subnet, which has room for as many as can be numbered. */
function allocateIpv6(tx: ReadTx, wanted: readonly IPAMConfig[]): IPAMConfig {
  const [config, ...more] = wanted;
  if (more.length > 0) {
    const found = wanted.map(({ subnet }) => subnet).join(' and ');
    throw invalid(`an IPv6-only network must have exactly one subnet, got ${found}`);
  }
  const subnet = config?.subnet ? checkedSubnet(config.subnet) : nextSubnet(tx, 6);
  const text = formatSubnet(subnet);
  if (subnet.family === 4) {
    throw invalid(`invalid subnet ${text}: IPv4 has not been enabled for this network`);
  }
  refuseOverlap(tx, subnet);
  const completed = complete(config, subnet);
  const most = formatIp({ family: 6, value: hosts(subnet).last });
  if ((parseSubnet(completed.range)?.first ?? 0n) > hosts(subnet).last) {
    throw invalid(`invalid ip-range ${completed.range}: the addresses of ${text} end at ${most}`);
  }
  return completed;
}

/** An endpoint's addresses of both families are as far from the beginnings of their subnets. */
function checkPairs(configs: readonly IPAMConfig[]): void {
  const subnetsOf = (family: IPFamily) =>
    configs.filter((config) => config.family === family).map(({ subnet }) => subnet);
  const [ipv4, ipv6] = [subnetsOf(IPFamily.IPV4), subnetsOf(IPFamily.IPV6)];
  if (ipv6.length > 0 && ipv6.length !== ipv4.length) {
    const found = `${ipv4.join(', ')} and ${ipv6.join(', ')}`;
    throw invalid(`a dual-stack network must have as many IPv6 as IPv4 subnets, got ${found}`);
  }
  for (const [index, subnet] of ipv6.entries()) {
    const other = ipv4[index] ?? '';
    if (canPairAll({ ipv4: other, ipv6: subnet })) continue;
    throw invalid(`invalid subnet ${subnet}: it has fewer addresses than ${other}`);
  }
}

function checkRanges(configs: readonly IPAMConfig[]): void {
  const ipv6 = configs.filter(({ family }) => family === IPFamily.IPV6);
  for (const [index, own] of configs.filter((config) => !ipv6.includes(config)).entries()) {
    if (rangeOf(own, ipv6[index])) continue;
    const ipv4 = own.range || own.subnet;
    const [start = '', prefix] = ipv4.split('/');
    const paired = pairedIpv6Of(start, { ipv4: own.subnet, ipv6: ipv6[index]?.subnet ?? '' });
    throw invalid(
      `invalid ip-range ${ipv6[index]?.range}: none of its addresses has the same offset in its ` +
        `subnet as an address of ${ipv4}, which an overlay requires; ` +
        `choose a range within ${paired}/${Number(prefix) + 96}, or omit it`,
    );
  }
}

function checkedSubnet(text: string): Subnet {
  const subnet = parseSubnet(text);
  if (!subnet) throw invalid(`invalid subnet ${text}: it must be in CIDR notation`);
  const masked = formatSubnet(subnet);
  if (parseIp(text.split('/')[0] as string)?.value !== subnet.first) {
    throw invalid(`invalid subnet ${text}: it should be ${masked}`);
  }
  if (isOrdinal(text)) {
    throw invalid(`invalid subnet ${text}: addresses that begin with 0 are reserved`);
  }
  if (subnet.last - subnet.first < 3n) {
    throw invalid(`invalid subnet ${text}: it is too small for a gateway and a task`);
  }
  return subnet;
}

/** A configuration without a subnet gets one of the default pools; there can be one of a family. */
function freeSubnet(tx: ReadTx, config: IPAMConfig, taken: readonly Subnet[]): Subnet {
  const family = config.family === IPFamily.IPV6 ? 6 : 4;
  if (taken.some((subnet) => subnet.family === family)) {
    throw invalid('a network with several subnets must specify each of them');
  }
  return nextSubnet(tx, family);
}

function complete(config: IPAMConfig | undefined, subnet: Subnet): IPAMConfig {
  const gateway = config?.gateway || formatIp({ family: subnet.family, value: subnet.first + 1n });
  refuseOutside('gateway', gateway, subnet);
  for (const address of Object.values(config?.reserved ?? {})) {
    refuseOutside('reserved address', address, subnet);
  }
  return {
    family: subnet.family === 4 ? IPFamily.IPV4 : IPFamily.IPV6,
    subnet: formatSubnet(subnet),
    range: config?.range ? checkedRange(config.range, subnet) : '',
    gateway,
    reserved: { ...config?.reserved },
  };
}

function refuseOutside(what: string, address: string, subnet: Subnet): void {
  const ip = parseIp(address);
  if (!ip) throw invalid(`invalid ${what} ${address}: it is not an IP address`);
  if (!contains(subnet, ip)) {
    throw invalid(`invalid ${what} ${address}: it is not in subnet ${formatSubnet(subnet)}`);
  }
}

function checkedRange(text: string, subnet: Subnet): string {
  const range = parseSubnet(text);
  if (!range) throw invalid(`invalid ip-range ${text}: it must be in CIDR notation`);
  const inside = range.family === subnet.family;
  if (!inside || range.first < subnet.first || range.last > subnet.last) {
    throw invalid(`invalid ip-range ${text}: it is not in subnet ${formatSubnet(subnet)}`);
  }
  return formatSubnet(range);
}
