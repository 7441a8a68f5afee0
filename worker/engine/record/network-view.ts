import type { EndpointInfo, PortBinding } from '../../../netdriver/index.ts';
import type { EndpointSettings, NetworkEndpoint } from '../types.ts';
import { sandboxMode } from './network-plan.ts';
import type { ContainerRecord } from './record.ts';

type NetworkIdOf = (network: string) => string;

/** `NetworkSettings` of GET /containers/{id}/json. */
export function networkSettings(
  record: ContainerRecord,
  networkIdOf: NetworkIdOf,
): Record<string, unknown> {
  const info = record.sandbox?.info;
  const mode = sandboxMode(record.hostConfig);
  const networks = networksOf(record, networkIdOf);
  return {
    Bridge: '',
    SandboxID: info && mode !== 'host' ? record.id : '',
    SandboxKey: info?.netnsPath ?? '',
    Ports: portsView(record, info?.ports ?? []),
    HairpinMode: false,
    LinkLocalIPv6Address: '',
    LinkLocalIPv6PrefixLen: 0,
    SecondaryIPAddresses: null,
    SecondaryIPv6Addresses: null,
    ...addressesOf(networks['bridge']),
    Networks: networks,
  };
}

/** A container's endpoint on each of its networks, running or not. */
export function networksOf(
  record: ContainerRecord,
  networkIdOf: NetworkIdOf,
): Record<string, NetworkEndpoint> {
  const endpoints = record.sandbox?.info.endpoints ?? [];
  const networks: Record<string, NetworkEndpoint> = {};
  for (const endpoint of endpoints) {
    networks[endpoint.networkName] = activeEndpoint(endpoint, settingsFor(record, endpoint));
  }
  for (const [network, settings] of Object.entries(record.networks)) {
    const known = endpoints.some((one) => one.networkName === network || one.networkId === network);
    const swarm = record.swarmNetworks?.[network];
    if (known || endpoints.some((one) => one.networkId === swarm?.id)) continue;
    networks[swarm?.name ?? network] = idleEndpoint(
      settings,
      networkIdOf(network) || (swarm?.id ?? ''),
    );
  }
  const mode = sandboxMode(record.hostConfig);
  if (mode === 'host' || mode === 'none') networks[mode] = idleEndpoint({}, networkIdOf(mode));
  return networks;
}

function settingsFor(record: ContainerRecord, endpoint: EndpointInfo): EndpointSettings {
  return record.networks[endpoint.networkName] ?? record.networks[endpoint.networkId] ?? {};
}

function activeEndpoint(endpoint: EndpointInfo, settings: EndpointSettings): NetworkEndpoint {
  const split = (cidr = '') => {
    const [address = '', prefix = '0'] = cidr.split('/');
    return { address, prefix: Number(prefix) };
  };
  const four = split(endpoint.addresses.find((cidr) => !cidr.includes(':')));
  const six = split(endpoint.addresses.find((cidr) => cidr.includes(':')));
  return {
    ...idleEndpoint(settings, endpoint.networkId),
    Aliases: endpoint.aliases.length > 0 ? endpoint.aliases : null,
    MacAddress: endpoint.macAddress,
    EndpointID: endpoint.endpointId,
    Gateway: endpoint.gateway,
    IPAddress: four.address,
    IPPrefixLen: four.prefix,
    IPv6Gateway: endpoint.ipv6Gateway ?? '',
    GlobalIPv6Address: six.address,
    GlobalIPv6PrefixLen: six.prefix,
    DNSNames: endpoint.dnsNames.length > 0 ? endpoint.dnsNames : null,
  };
}

function idleEndpoint(settings: EndpointSettings, networkId: string): NetworkEndpoint {
  return {
    IPAMConfig: settings.IPAMConfig ?? null,
    Links: settings.Links ?? null,
    Aliases: settings.Aliases ?? null,
    DriverOpts: settings.DriverOpts ?? null,
    GwPriority: settings.GwPriority ?? 0,
    NetworkID: networkId,
    MacAddress: settings.MacAddress ?? '',
    EndpointID: '',
    Gateway: '',
    IPAddress: '',
    IPPrefixLen: 0,
    IPv6Gateway: '',
    GlobalIPv6Address: '',
    GlobalIPv6PrefixLen: 0,
    DNSNames: null,
  };
}

/** The default network's fields, for older clients. */
function addressesOf(bridge: NetworkEndpoint = idleEndpoint({}, '')): Partial<NetworkEndpoint> {
  const { IPAMConfig, Links, Aliases, DriverOpts, GwPriority, NetworkID, DNSNames, ...addresses } =
    bridge;
  return addresses;
}

/** Exposed ports map to null, published ones to their host bindings. */
function portsView(
  record: ContainerRecord,
  bindings: readonly PortBinding[],
): Record<string, unknown> {
  const ports: Record<string, { HostIp: string; HostPort: string }[] | null> = {};
  if (!record.sandbox) return ports;
  for (const spec of Object.keys(record.config.ExposedPorts ?? {})) ports[spec] = null;
  for (const { containerPort, hostIp, hostPort, protocol } of bindings) {
    const key = `${containerPort}/${protocol}`;
    const view = { HostIp: hostIp || '0.0.0.0', HostPort: String(hostPort) };
    ports[key] ??= [];
    ports[key].push(view);
  }
  return ports;
}
