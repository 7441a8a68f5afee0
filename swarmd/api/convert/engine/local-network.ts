import { isOrdinal } from '../../../../common/net/dual-stack.ts';
import type {
  LocalNetwork,
  NetworkConfig,
  NetworkView,
  ServiceView,
  SubnetConfig,
} from '../../../../netdriver/index.ts';
import { rfc3339, ZERO_TIME } from '../../http/time.ts';
import { nonEmpty, nonEmptyMap, optional } from '../common.ts';

/** What Docker's default bridge says of itself, and holds for ours. */
const DEFAULT_BRIDGE = {
  'com.docker.network.bridge.default_bridge': 'true',
  'com.docker.network.bridge.enable_icc': 'true',
  'com.docker.network.bridge.enable_ip_masquerade': 'true',
  'com.docker.network.bridge.host_binding_ipv4': '0.0.0.0',
  'com.docker.network.driver.mtu': '1500',
};

/** GET /networks: a network of this node alone. */
export function localNetworkToApi(network: LocalNetwork) {
  return {
    ...configToApi(network),
    Created: rfc3339(network.createdAt),
    ...(network.ipv6 ? { EnableIPv6: true } : {}),
    ...(network.ipv4Disabled ? { EnableIPv4: false } : {}),
    Scope: 'local',
    IPAM: { ...ipamToApi(network), Driver: network.ipamDriver || 'default' },
    Options: { ...(network.name === 'bridge' ? DEFAULT_BRIDGE : {}), ...network.options },
    ConfigFrom: { Network: network.configFrom ?? '' },
    ConfigOnly: network.configOnly ?? false,
  };
}

/** A network of the swarm on a node that has no store to ask: what is present here. */
export function presentNetworkToApi(network: NetworkConfig) {
  return { ...configToApi(network), Created: ZERO_TIME, Scope: 'swarm', IPAM: ipamToApi(network) };
}

/** What a node that has the network adds to its description. */
export function networkViewToApi(
  view: NetworkView,
  verbose: boolean,
  ipam?: { Options?: unknown },
) {
  const containers = Object.entries(view.containers).map(([id, container]) => [
    id,
    {
      Name: container.name,
      EndpointID: container.endpointId,
      MacAddress: container.macAddress,
      IPv4Address: container.ipv4Address,
      IPv6Address: container.ipv6Address,
    },
  ]);
  const peers = view.peers.map(({ name, ip }) => ({ Name: name, IP: ip }));
  return {
    Containers: Object.fromEntries(containers) as Record<string, object>,
    // Of a bridge of the swarm each node has its own.
    ...optional(
      'IPAM',
      view.config.driver === 'bridge'
        ? { ...ipamToApi(view.config), Options: ipam?.Options ?? null }
        : undefined,
    ),
    ...optional('Peers', view.config.driver === 'overlay' ? peers : undefined),
    ...optional('Services', verbose ? servicesToApi(view.services) : undefined),
  };
}

function configToApi(network: NetworkConfig) {
  return {
    Name: network.name,
    Id: network.id,
    Driver: network.driver,
    EnableIPv4: !network.subnets.some(({ subnet }) => isOrdinal(subnet)),
    EnableIPv6: network.subnets.some(({ ipv6, subnet }) => ipv6 || subnet.includes(':')),
    Internal: network.internal,
    Attachable: network.attachable,
    Ingress: network.ingress,
    ConfigFrom: { Network: '' },
    ConfigOnly: false,
    Containers: {} as Record<string, object>,
    Options: network.options,
    Labels: network.labels,
  };
}

function ipamToApi(network: NetworkConfig & Partial<Pick<LocalNetwork, 'ipamOptions'>>) {
  return {
    Driver: 'default',
    Options: network.ipamOptions ?? null,
    Config: network.subnets
      .flatMap((subnet): SubnetConfig[] => [subnet, subnet.ipv6 ?? []].flat())
      .filter(({ subnet }) => !isOrdinal(subnet))
      .map(({ subnet, range, reserved = {}, gateway }) => ({
        Subnet: subnet,
        ...nonEmpty('IPRange', range ?? ''),
        ...nonEmpty('Gateway', gateway.split('/')[0] ?? ''),
        ...nonEmptyMap('AuxiliaryAddresses', reserved),
      })),
  };
}

function servicesToApi(services: readonly ServiceView[]) {
  const entries = services.map((service) => [
    service.name,
    {
      // Docker has `<nil>` for none, which its own clients cannot read since version 29.
      VIP: service.virtualIp,
      Ports: service.ports,
      LocalLBIndex: service.localLBIndex,
      Tasks: service.tasks.map((task) => ({
        Name: task.name,
        EndpointID: task.endpointId,
        EndpointIP: task.endpointIp,
        Info: { 'Host IP': task.hostIp },
      })),
    },
  ]);
  return Object.fromEntries(entries) as Record<string, object>;
}
