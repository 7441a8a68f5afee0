import { invalid } from '../../common/base/errors.ts';
import { canonicalIpv6, isOrdinal } from '../../common/net/dual-stack.ts';
import type { Network } from '../../proto/gen/swarm/objects.ts';
import type { IPAMConfig } from '../../proto/gen/swarm/types.ts';
import { numberedSubnet, numberOf } from '../base/dual-stack.ts';
import { ipOf } from '../base/ipv4.ts';
import type {
  EndpointConfig,
  NetworkConfig,
  NetworkDriverName,
  SubnetConfig,
} from '../base/types.ts';

const VNI_OPTION = 'com.docker.network.driver.overlay.vxlanid_list';

/** What a node needs to know of a swarm network, from the object that managers hand out. */
export function networkConfigOf(network: Network): NetworkConfig {
  const { spec } = network;
  const options = { ...spec?.driverConfig?.options, ...network.driverState?.options };
  const vnis = (options[VNI_OPTION] ?? '').split(',').filter(Boolean).map(Number);
  const { configs = [] } = network.ipam ?? spec?.ipam ?? {};
  return {
    id: network.id,
    name: spec?.annotations?.name ?? '',
    driver: driverOf(network),
    subnets: subnetsOf(configs).map((subnet, index) => {
      const vni = vnis[index];
      return vni === undefined ? subnet : { ...subnet, vni };
    }),
    internal: spec?.internal ?? false,
    ingress: spec?.ingress ?? false,
    attachable: spec?.attachable ?? false,
    options,
    labels: spec?.annotations?.labels ?? {},
  };
}

/** The first IPv6 subnet belongs to the first IPv4 subnet, and so on; or there are IPv6 subnets alone. */
function subnetsOf(configs: readonly IPAMConfig[]): SubnetConfig[] {
  const ipv4 = configs.filter(({ subnet }) => subnet !== '' && !subnet.includes(':'));
  const ipv6 = configs.filter(({ subnet }) => subnet.includes(':'));
  if (ipv4.length === 0) return ipv6.map((config) => numberedSubnet(settingsOf(config)));
  return ipv4.map((config, index) => {
    const paired = ipv6[index];
    return {
      ...settingsOf(config),
      ...(paired && { ipv6: { subnet: paired.subnet, gateway: canonicalIpv6(paired.gateway) } }),
    };
  });
}

function settingsOf({ subnet, gateway, range, reserved }: IPAMConfig): SubnetConfig {
  return {
    subnet,
    gateway,
    ...(range ? { range } : {}),
    ...(Object.keys(reserved).length > 0 ? { reserved } : {}),
  };
}

export function driverOf(network: Network): NetworkDriverName {
  const name = network.driverState?.name || network.spec?.driverConfig?.name || 'overlay';
  return name as NetworkDriverName;
}

/**
 * Leaves only the IPv4 address or ordinal in an endpoint's `addresses`. On an overlay the IPv6 address
 * derives from it; on a bridge it moves to `ipv6Address`. Throws SWM_INVALID_ARGUMENT.
 */
export function ipv4Only(endpoint: EndpointConfig): EndpointConfig {
  const { network, addresses } = endpoint;
  const subnets = network.subnets.filter(({ subnet }) => !subnet.includes(':'));
  const ipv4 = addresses.filter((address) => !address.includes(':'));
  const ipv6 = addresses.find((address) => address.includes(':'));
  const own = { ...endpoint, network: { ...network, subnets }, addresses: ipv4 };
  if (ipv4[0] && subnets.some(({ subnet }) => isOrdinal(subnet))) {
    throw invalid(`cannot assign ${ipv4[0]}: network ${network.name} is IPv6-only`);
  }
  // Managers see to it that the two belong together.
  if (!ipv6 || (ipv4[0] && network.driver === 'overlay')) return own;
  if (network.driver === 'bridge') return { ...own, ipv6Address: ipOf(ipv6) };
  const ordinal = numberOf({ subnets }, [ipv6]);
  if (ordinal) return { ...own, addresses: [ordinal] };
  throw invalid(`${ipv6} on network ${network.name} is outside the assignable range`);
}
