import { isAlias } from '../../common/docker/containers/names.ts';
import { isBindTarget } from '../../common/edge/published-ports.ts';
import { ENGINE_LIMITS } from '../../common/limits/engine.ts';
import { parseSubnet } from '../../common/net/cidr.ts';
import { isPort, PORT_MAX } from '../../common/net/port.ts';
import { isCanaryId } from '../../common/workloads/samples/canary-id.ts';
import { OWN_HOSTNAME } from '../../common/workloads/service-names.ts';
import type { CanaryTask } from '../../proto/gen/swarm/canary.ts';
import type { NameRestrictions } from '../../proto/gen/swarm/dns.ts';
import type {
  EndpointGrant,
  EndpointRecord,
  GossipPort,
  RoutedPort,
} from '../../proto/gen/swarm/gossip.ts';
import { isIp } from '../base/ipv4.ts';

export interface IngressPort extends GossipPort {
  /** CIDR; absent if the port admits all clients. */
  readonly allow?: readonly string[];
}

/** An endpoint of an overlay: what a manager assigned, and what its node says of its container. */
export interface Endpoint {
  readonly taskId: string;
  /** Without prefix. */
  readonly endpointIp: string;
  /** Raft index: of two endpoints that exclude each other the later is true. */
  readonly version: number;
  /** '' for balancers and standalone containers. */
  readonly serviceId: string;
  readonly serviceName: string;
  /** Without prefix; '' in dnsrr mode. */
  readonly virtualIp: string;
  readonly serviceAliases: readonly string[];
  /** The aliases and hostname that a deployer added, in lower case. */
  readonly restrictions?: NameRestrictions;
  readonly ingressPorts: readonly IngressPort[];
  /** Absent without routes. */
  readonly routedPorts?: readonly RoutedPort[];
  /** With `routedPorts`, unless a manager below feature level 4 assigned the task. */
  readonly specVersion?: number;

  readonly containerId: string;
  /** Of a task as the manager named it. */
  readonly name: string;
  readonly aliases: readonly string[];
  readonly hostname: string;
  readonly serviceDisabled: boolean;
  /** It does not listen yet. */
  readonly serviceStarting: boolean;
  /** The task has not been ready yet: it has DNS names, but is in no load balancer. */
  readonly unready: boolean;
  /** `tasks.<service>` lists the task while it is unready. */
  readonly includeUnready: boolean;
  /** On the ingress network: it answers there by IPv6 too. */
  readonly ipv6: boolean;
  readonly canary?: CanaryTask;
}

const CONTAINER_ID = /^([0-9a-f]{64})?$/;
const PROTOCOLS = 3;

/** An endpoint as its node announced it. */
export interface EndpointEntry {
  /** Endpoint id, as the node chose it: unique among those of one owner. */
  readonly key: string;
  /** Node id. */
  readonly owner: string;
  readonly record: Endpoint;
}

/** Where an endpoint lives. */
export interface PeerEntry {
  /** Node id. */
  readonly owner: string;
  /** Raft index of the assignment. */
  readonly version: number;
  /** Without prefix. */
  readonly ip: string;
  /** The node's address on the data path. */
  readonly vtep: string;
}

/** Throws with the first field that cannot be. */
export function endpointOf(grant: EndpointGrant, record: EndpointRecord): Endpoint {
  const { address, service } = grant;
  const { name, aliases, hostname, containerId, ipv6 } = record;
  const { canary, serviceStarting } = record;
  const serviceDisabled = canary?.isRoutedOnly ? !record.servesRoutes : record.serviceDisabled;
  const virtualIp = service?.virtualIp ?? '';
  const restricted = service?.restrictedPorts ?? [];
  const ingressPorts = [
    ...(service?.ingressPorts ?? []),
    ...(service?.ingressPortsOn ?? []).filter(({ on }) => on.length > 0),
    ...(service?.ingressPortsProxied ?? []).filter(({ proxyProtocol }) => proxyProtocol > 0),
    ...restricted.flatMap(({ allow, ports }) => ports.map((port) => ({ ...port, allow }))),
  ];
  for (const { allow } of restricted)
    require(allow.length > 0 && allow.every((cidr) => parseSubnet(cidr)), 'allow list', allow);
  require(isIp(address), 'address', address);
  require(virtualIp === '' || isIp(virtualIp), 'VIP', virtualIp);
  for (const port of ingressPorts) require(isGossipPort(port), 'port', port.publishedPort);
  const routedPorts = service?.routedPorts ?? [];
  for (const { dialPort } of routedPorts) require(isPort(dialPort), 'routed port', dialPort);
  require(CONTAINER_ID.test(containerId), 'container id', containerId);
  require(!canary || isCanaryId(canary.id), 'canary ID', canary?.id);
  // The container's short ID is an alias too.
  require(aliases.length <=
    ENGINE_LIMITS.overlayAliases.max + 1, 'number of aliases', aliases.length);
  for (const own of [name, hostname, ...aliases]) require(own === '' || isAlias(own), 'name', own);
  return {
    taskId: grant.taskId,
    endpointIp: address,
    version: grant.version,
    serviceId: service?.id ?? '',
    serviceName: service?.name ?? '',
    virtualIp,
    serviceAliases: service?.aliases ?? [],
    ...(service?.restrictions && { restrictions: withHostname(service.restrictions, hostname) }),
    ingressPorts,
    ...(routedPorts.length > 0 && { routedPorts }),
    ...(service?.specVersion !== undefined && { specVersion: service.specVersion }),
    containerId,
    name: service?.taskName ?? name,
    aliases,
    hostname,
    serviceDisabled,
    serviceStarting,
    unready: record.unready,
    includeUnready: service?.includeUnready ?? false,
    ipv6,
    ...(canary && { canary }),
  };
}

function withHostname(
  { fallbackNames, privateNames }: NameRestrictions,
  hostname: string,
): NameRestrictions {
  const expand = (name: string): string => (name === OWN_HOSTNAME ? hostname.toLowerCase() : name);
  return { fallbackNames: fallbackNames.map(expand), privateNames: privateNames.map(expand) };
}

function isGossipPort(port: GossipPort): boolean {
  const { protocol, publishedPort, targetPort, on } = port;
  const isNumber = publishedPort <= PORT_MAX && targetPort <= PORT_MAX;
  return protocol < PROTOCOLS && isNumber && on.every(isBindTarget);
}

function require(holds: boolean, what: string, found: unknown): void {
  if (!holds) throw new RangeError(`invalid ${what}: ${JSON.stringify(found)}`);
}

/** A task's name is `<service>.<slot or node id>.<task id>`. */
export function slotOf(taskName: string, serviceName: string): string {
  if (!taskName.startsWith(`${serviceName}.`)) return '';
  const rest = taskName.slice(serviceName.length + 1).split('.');
  return rest.length === 2 ? (rest[0] ?? '') : '';
}
