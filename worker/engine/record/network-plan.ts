import { isIP } from 'node:net';
import { forbidden, invalid, type SwarmError } from '../../../common/base/errors.ts';
import { checkAlias } from '../../../common/docker/containers/names.ts';
import {
  isPortProtocol,
  parsePortRange,
  splitPortKey,
} from '../../../common/docker/containers/ports.ts';
import { HOST_BINDING_OPTION } from '../../../common/docker/networks/bridge-options.ts';
import { checkEndpointOptions } from '../../../common/docker/networks/endpoint-options.ts';
import { canonicalBindTarget } from '../../../common/edge/published-ports.ts';
import { ENGINE_LIMITS } from '../../../common/limits/engine.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { isPort } from '../../../common/net/port.ts';
import type {
  EndpointConfig,
  LocalNetwork,
  NetworkConfig,
  PortBinding,
} from '../../../netdriver/index.ts';
import type { ContainerConfig, EndpointSettings, HostConfig } from '../types.ts';
import { linkLocalCidr } from './link-local.ts';
import { parseLink } from './links.ts';
import { sharedWith } from './shared-namespaces.ts';

const MAC_ADDRESS = /^[0-9a-f]{2}([:-][0-9a-f]{2}){5}$/i;

/** `joined` shares another container's network namespace. */
export type SandboxMode = 'container' | 'host' | 'none' | 'joined';

export function sandboxMode(host: HostConfig): SandboxMode {
  const mode = host.NetworkMode ?? '';
  if (mode === 'host' || mode === 'none') return mode;
  return sharedWith(mode) === undefined ? 'container' : 'joined';
}

/**
 * Finds a network by ID, name, or ID prefix of at least four digits. A shorter string, such as
 * `db`, is more likely the name of a swarm network unknown to this node.
 */
export function findNetwork(
  local: readonly LocalNetwork[],
  wanted: string,
): LocalNetwork | undefined {
  const exact = local.find(({ id }) => id === wanted) ?? local.find(({ name }) => name === wanted);
  if (exact || !/^[0-9a-f]{4,}$/.test(wanted)) return exact;
  const matches = local.filter(({ id }) => id.startsWith(wanted));
  return matches.length === 1 ? matches[0] : undefined;
}

/** Throws SWM_PERMISSION_DENIED for a config-only network. */
export function checkAcceptsContainers(network: LocalNetwork | undefined): void {
  if (!network?.configOnly) return;
  const message = 'cannot create endpoint on configuration-only network';
  throw forbidden(message, `Create a network from it: --config-from ${network.name}.`);
}

/** Network options are valid only on the namespace's owner. Throws SWM_INVALID_ARGUMENT. */
export function checkNetworkMode(config: ContainerConfig, host: HostConfig): void {
  const mode = sandboxMode(host);
  if (mode !== 'container' && host.Links?.length) {
    throw invalid(`conflicting options: links and the network mode ${host.NetworkMode}`);
  }
  if (mode !== 'joined') return;
  const settings = {
    '--add-host': host.ExtraHosts,
    '--dns': host.Dns,
    '--dns-option': host.DnsOptions,
    '--dns-search': host.DnsSearch,
    '--domainname': config.Domainname,
    '--hostname': config.Hostname,
    '--publish': host.PortBindings,
    '--publish-all': host.PublishAllPorts,
    '--sysctl net.*': Object.keys(host.Sysctls ?? {}).filter((key) => /^net[./]/.test(key)),
  };
  const [given] = Object.entries(settings).find(([, value]) => isGiven(value)) ?? [];
  if (given) throw joinedAlready(given);
}

function joinedAlready(option: string): SwarmError {
  const message = `conflicting options: ${option} and the network of another container`;
  const hint = 'Set the option on the container that owns the network namespace.';
  return invalid(message, hint);
}

function isGiven(value: unknown): boolean {
  return typeof value === 'object' ? Object.keys(value ?? {}).length > 0 : Boolean(value);
}

/**
 * A standalone container's networks by name or ID. As in Docker, an endpoint configuration is the
 * complete list; the network mode applies only without one. Throws SWM_INVALID_ARGUMENT.
 */
export function requestedNetworks(
  host: HostConfig,
  endpoints: Readonly<Record<string, EndpointSettings | null>>,
): Record<string, EndpointSettings> {
  const mode = sandboxMode(host);
  if (mode === 'joined') checkJoinedEndpoints(endpoints);
  if (mode !== 'container') return {};
  const primary = networkName(host.NetworkMode || 'default');
  const names = Object.keys(endpoints).map(networkName);
  const joinsPrimary = names.length === 0 || names.includes(primary);
  // The network mode's network comes first, to be eth0.
  const networks: Record<string, EndpointSettings> = joinsPrimary ? { [primary]: {} } : {};
  for (const [name, settings] of Object.entries(endpoints)) {
    checkEndpoint(settings ?? {});
    networks[networkName(name)] = settings ?? {};
  }
  const Links = [...new Set([...(host.Links ?? []), ...(networks[primary]?.Links ?? [])])];
  if (Links.length === 0 || primary === 'bridge' || !joinsPrimary) return networks;
  return { ...networks, [primary]: { ...networks[primary], Links } };
}

/** The CLI calls the default bridge "default". */
function networkName(name: string): string {
  return name === 'default' ? 'bridge' : name;
}

/** An endpoint's settings after another `network connect`: lists are extended, the rest is replaced. */
export function mergeEndpoint(old: EndpointSettings, added: EndpointSettings): EndpointSettings {
  const given = <T extends object>(fields: T) =>
    Object.fromEntries(Object.entries(fields).filter(([, value]) => isGiven(value))) as Partial<T>;
  const union = (a?: string[] | null, b?: string[] | null) => [
    ...new Set([...(a ?? []), ...(b ?? [])]),
  ];
  const LinkLocalIPs = union(old.IPAMConfig?.LinkLocalIPs, added.IPAMConfig?.LinkLocalIPs);
  const merged = {
    ...added,
    Aliases: union(old.Aliases, added.Aliases),
    Links: union(old.Links, added.Links),
    DriverOpts: { ...old.DriverOpts, ...added.DriverOpts },
    IPAMConfig: { ...old.IPAMConfig, ...given({ ...added.IPAMConfig, LinkLocalIPs }) },
  };
  return { ...old, ...given(merged) };
}

/** Some clients send an empty endpoint for the network mode itself. */
function checkJoinedEndpoints(endpoints: Readonly<Record<string, EndpointSettings | null>>): void {
  for (const [name, settings] of Object.entries(endpoints)) {
    if (sharedWith(name) === undefined) throw joinedAlready(`network ${name}`);
    const [given] = Object.entries(settings ?? {}).find(([, value]) => isGiven(value)) ?? [];
    if (given) throw joinedAlready(given);
  }
}

/** Validates an endpoint's aliases and addresses. Throws SWM_INVALID_ARGUMENT. */
export function checkEndpoint(settings: EndpointSettings): void {
  const { Aliases, IPAMConfig, Links, MacAddress } = settings;
  checkEndpointOptions(settings.DriverOpts ?? {});
  checkLimit(ENGINE_LIMITS.aliases, 'Aliases', Aliases?.length ?? 0);
  checkLimit(ENGINE_LIMITS.links, 'Links', Links?.length ?? 0);
  checkLimit(ENGINE_LIMITS.linkLocalIps, 'LinkLocalIPs', IPAMConfig?.LinkLocalIPs?.length ?? 0);
  for (const address of IPAMConfig?.LinkLocalIPs ?? []) {
    if (linkLocalCidr(address)) continue;
    throw invalid(
      `invalid link local IP address: ${address}`,
      'Use an address in 169.254.0.0/16 or fe80::/10, without a prefix length.',
    );
  }
  for (const alias of Aliases ?? []) checkAlias(alias);
  for (const link of Links ?? []) parseLink(link);
  if (MacAddress && !MAC_ADDRESS.test(MacAddress)) {
    throw invalid(`invalid MAC address: "${MacAddress}"`);
  }
  if (MacAddress && /^(.[13579bdf]|[0:-]+$)/i.test(MacAddress)) {
    throw invalid(
      `invalid MAC address: ${MacAddress} cannot be assigned to an interface`,
      'Use a non-zero unicast address (even first octet), such as 02:….',
    );
  }
  for (const address of [IPAMConfig?.IPv4Address, IPAMConfig?.IPv6Address]) {
    if (!address || isIP(address)) continue;
    throw invalid(`invalid IP address: "${address}"`);
  }
}

/** Published ports in the network driver's terms. Throws SWM_INVALID_ARGUMENT. */
export function portBindings(config: ContainerConfig, host: HostConfig): PortBinding[] {
  const bound: PortBinding[] = [];
  for (const [spec, bindings] of Object.entries(host.PortBindings ?? {})) {
    const { port, protocol } = parsePort(spec);
    const hosts = bindings && bindings.length > 0 ? bindings : [{}];
    for (const { HostIp = '', HostPort = '', IfPresent } of hosts) {
      const hostIp = canonicalBindTarget(HostIp);
      const binding = { protocol, containerPort: port, ...parseHostPort(HostPort), hostIp };
      bound.push(IfPresent ? { ...binding, ifPresent: true } : binding);
    }
  }
  if (!host.PublishAllPorts) return bound;
  const known = new Set(bound.map(portKey));
  for (const spec of Object.keys(config.ExposedPorts ?? {})) {
    const { port, protocol } = parsePort(spec);
    const binding = { protocol, containerPort: port, hostPort: 0, hostIp: '' };
    if (!known.has(portKey(binding))) bound.push(binding);
    known.add(portKey(binding));
  }
  return bound;
}

function portKey({ containerPort, protocol }: PortBinding): string {
  return `${containerPort}/${protocol}`;
}

/** A container's networks, ordered by gateway priority, highest first. */
export function byPriority(endpoints: readonly EndpointConfig[]): NetworkConfig[] {
  return [...endpoints]
    .sort((a, b) => (b.gatewayPriority ?? 0) - (a.gatewayPriority ?? 0))
    .map(({ network }) => network);
}

/** Ports without a host IP get their bridge's default binding address, if it has one. */
export function withDefaultAddress(
  ports: readonly PortBinding[],
  networks: readonly Pick<NetworkConfig, 'driver' | 'internal' | 'options'>[],
): readonly PortBinding[] {
  const bridge = networks.find(({ driver, internal }) => driver === 'bridge' && !internal);
  const named = bridge?.options[HOST_BINDING_OPTION];
  // As in Docker, whose default bridge sets 0.0.0.0 to mean both IPv4 and IPv6.
  if (!named || named === '0.0.0.0') return ports;
  return ports.map((port) => ({ ...port, hostIp: port.hostIp || canonicalBindTarget(named) }));
}

/**
 * IPv6 clients cannot reach a container whose gateway network is IPv4-only. Throws
 * SWM_INVALID_ARGUMENT.
 */
export function checkIpv6Ports(
  ports: readonly PortBinding[],
  networks: readonly Pick<NetworkConfig, 'driver' | 'internal' | 'name' | 'subnets'>[],
): void {
  // A port published on both families is accepted, so that such Compose files work on any host.
  const onIpv4 = new Set(ports.filter(({ hostIp }) => isIP(hostIp) !== 6).map(portKey));
  const isDualStackPair = (one: PortBinding) => one.hostIp === '::' && onIpv4.has(portKey(one));
  const port = ports.find((one) => isIP(one.hostIp) === 6 && !isDualStackPair(one));
  const bridges = networks.filter(({ driver, internal }) => driver === 'bridge' && !internal);
  const [first] = bridges;
  if (!port || !first || bridges.some(({ subnets }) => subnets.some(({ ipv6 }) => ipv6))) return;
  throw invalid(
    `cannot publish port ${port.containerPort} on ${port.hostIp}: network ${first.name} has no IPv6`,
    'Use an overlay network or a bridge created with --ipv6, or publish on an IPv4 address.',
  );
}

function parsePort(spec: string): { port: number; protocol: PortBinding['protocol'] } {
  const [number, protocol] = splitPortKey(spec);
  const port = Number(number);
  if (!isPortProtocol(protocol) || !isPort(port)) {
    throw invalid(`invalid port specification: "${spec}"`);
  }
  return { port, protocol };
}

function parseHostPort(text: string): Pick<PortBinding, 'hostPort' | 'hostPortEnd'> {
  const range = parsePortRange(text || '0');
  if (!range) throw invalid(`invalid port specification: "${text}"`);
  const { first: hostPort, last: hostPortEnd } = range;
  return hostPort === hostPortEnd ? { hostPort } : { hostPort, hostPortEnd };
}
