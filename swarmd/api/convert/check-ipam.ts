import { invalid } from '../../../common/base/errors.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { type Cidr, contains, formatSubnet, parseCidr, parseIp } from '../../../common/net/cidr.ts';
import type { IPAMConfig } from '../../../proto/gen/swarm/types.ts';

/** Those that a network is to have. */
interface Families {
  readonly ipv4: boolean;
  readonly ipv6: boolean;
}

/** Throws SWM_INVALID_ARGUMENT with everything that is wrong with a network's addresses. */
export function checkIpam(configs: readonly IPAMConfig[], families: Families): void {
  // Before any address is parsed: tens of thousands of them block the event loop for seconds.
  checkLimit(CLUSTER_LIMITS.subnets, 'IPAM.Config', configs.length);
  const reserved = configs.reduce((sum, config) => sum + Object.keys(config.reserved).length, 0);
  checkLimit(CLUSTER_LIMITS.auxAddresses, 'IPAM.Config.AuxiliaryAddresses', reserved);
  const faults = configs.flatMap((config) => faultsOf(config, families));
  if (faults.length > 0) throw invalid(`invalid network config:\n${faults.join('\n')}`);
}

function faultsOf(config: IPAMConfig, families: Families): string[] {
  if (config.subnet === '') {
    const needs = Boolean(config.range || config.gateway || Object.keys(config.reserved).length);
    return needs
      ? ['invalid subnet : a subnet is required for an ip-range, gateway or auxiliary address']
      : [];
  }
  const subnet = parseCidr(config.subnet);
  if (!subnet) return [`invalid subnet ${config.subnet}: invalid CIDR block notation`];
  const family = subnet.family === 6 ? 'ipv6' : 'ipv4';
  if (!families[family]) {
    const name = family === 'ipv6' ? 'IPv6' : 'IPv4';
    return [`invalid subnet ${config.subnet}: ${name} has not been enabled for this network`];
  }
  const masked = formatSubnet(subnet);
  const hasHostBitsOrZone = subnet.address.value !== subnet.first || config.subnet.includes('%');
  return [
    ...(hasHostBitsOrZone ? [`invalid subnet ${config.subnet}: it should be ${masked}`] : []),
    ...rangeFaults(config.range, config.subnet, subnet),
    ...addressFaults('gateway', config.gateway, config.subnet, subnet),
    ...Object.values(config.reserved).flatMap((address) =>
      addressFaults('auxiliary address', address, config.subnet, subnet),
    ),
  ];
}

function rangeFaults(text: string, parent: string, subnet: Cidr): string[] {
  if (text === '') return [];
  const range = parseCidr(text);
  if (!range) return [`invalid ip-range ${text}: invalid CIDR block notation`];
  if (range.prefix < subnet.prefix) {
    return [`invalid ip-range ${text}: CIDR block is bigger than its parent subnet ${parent}`];
  }
  if (!contains(subnet, range.address)) {
    return [`invalid ip-range ${text}: parent subnet ${parent} doesn't contain ip-range`];
  }
  return [];
}

function addressFaults(what: string, text: string, parent: string, subnet: Cidr): string[] {
  if (text === '') return [];
  const address = parseIp(text);
  if (!address) return [`invalid ${what} ${text}: invalid address`];
  if (contains(subnet, address)) return [];
  return [`invalid ${what} ${text}: parent subnet ${parent} doesn't contain this address`];
}
