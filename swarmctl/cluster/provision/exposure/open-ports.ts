import { USER_LISTENER } from '../../../../common/api/access/users.ts';
import type {
  EndpointPort,
  NodeObject,
  ServiceObject,
} from '../../../../common/api/docker/objects.ts';
import { groupBy } from '../../../../common/base/group-by.ts';
import { consecutiveRanges } from '../../../../common/base/ranges.ts';
import { truncatedList } from '../../../../common/base/text.ts';
import { outerPort } from '../../../../common/cluster/data-path-ports.ts';
import type { Facts, Listener } from '../facts/facts.ts';
import { DATA_PATH_PORT, GOSSIP_PORT, MANAGER_PORT, PROBE_PROCESS } from '../facts/probes.ts';
import { encryptionState, hasVxlanFilter } from '../network/data-path-warnings.ts';
import type { Cluster } from '../plan/membership.ts';
import { containerRisk, metricsRisk, processRisk, type Risk, serviceRisk } from './risks.ts';

/** The wildcard address of a dual-stack socket. */
export const ALL_ADDRESSES = '::';
export const ALL_IPV4_ADDRESSES = '0.0.0.0';
const ANYONE = 'anyone';
const SERVICE_ID_LABEL = 'com.docker.swarm.service.id';

/** What the daemon's listeners ask of a client, by the names that nodes report. */
const DAEMON_ACCESS = new Map([
  ['Raft', 'mutual TLS, or a join token'],
  ['gossip', 'mutual TLS'],
  [USER_LISTENER, "a user's certificate or token"],
  ['dashboard', 'a login, over TLS'],
  ['API', 'a client certificate'],
  ['cluster API', 'a client certificate'],
]);
/** Of a release that reports no listeners. */
const DEFAULT_LISTENERS = [
  { Name: 'Raft', Port: MANAGER_PORT },
  { Name: 'gossip', Port: GOSSIP_PORT },
];

/** A port, or a range, on which a node receives packets from other hosts. */
export interface OpenPort {
  readonly protocol: string;
  readonly port: number;
  readonly lastPort?: number;
  /** The node's addresses on which it is open. */
  readonly ips: readonly string[];
  readonly owner: string;
  /** Which clients it serves. */
  readonly access: string;
  readonly isSsh?: boolean;
  readonly risk?: Risk | undefined;
}

/** An element of `GET /containers/json`. */
export interface ContainerSummary {
  readonly Names: readonly string[];
  readonly Labels: Readonly<Record<string, string>>;
  readonly Ports: readonly {
    readonly IP?: string;
    readonly PublicPort?: number;
    readonly PrivatePort: number;
    readonly Type: string;
  }[];
}

export interface NodeState {
  readonly cluster: Cluster;
  readonly services: readonly ServiceObject[];
  readonly routePorts: readonly number[];
  /** Set while the cluster's setting makes managers serve users. */
  readonly userPort?: number | undefined;
  readonly node: NodeObject;
  readonly facts: Facts;
  readonly containers: readonly ContainerSummary[];
}

/** Published ports are DNAT rules, which no list of sockets shows, so they come from the API. */
export function openPorts(state: NodeState): OpenPort[] {
  const published = mergeAddresses([...ingressPorts(state), ...containerPorts(state)]);
  const byPort = groupBy(published, portKey);
  // DNAT comes before any socket.
  const isShadowed = (listener: Listener) =>
    byPort
      .get(portKey(listener))
      ?.some(({ ips }) => ips.includes(ALL_ADDRESSES) || ips.includes(listener.ip));
  const sockets = state.facts.listeners
    .filter((listener) => !isLoopback(listener.ip) && !isShadowed(listener))
    .flatMap((listener) => {
      const { protocol, port, ip } = listener;
      const use = useOf(listener, state);
      return use ? [{ protocol, port, ips: [ip], ...use }] : [];
    });
  return [vxlanPort(state), ...mergeAddresses(sockets), ...mergeRanges(published)];
}

function portKey({ port, protocol }: Pick<OpenPort, 'port' | 'protocol'>): string {
  return `${port}/${protocol}`;
}

function isLoopback(ip: string): boolean {
  return ip === '::1' || ip.startsWith('127.');
}

function vxlanPort({ cluster, node }: NodeState): OpenPort {
  const { DataPathPort, DataPathStatus } = cluster.info;
  let access = hasVxlanFilter(node) ? `${ANYONE}: the filter only reports` : ANYONE;
  if (DataPathStatus?.Filter === 'enforce') access = "members' source addresses";
  if (encryptionState(cluster) === 'on') access = 'nothing: the data path is encrypted';
  const port = DataPathPort || DATA_PATH_PORT;
  return { protocol: 'udp', port, ips: [ALL_ADDRESSES], owner: 'VXLAN', access };
}

type Use = Pick<OpenPort, 'owner' | 'access' | 'isSsh' | 'risk'>;

/** Undefined for a socket that is not listed. */
function useOf(listener: Listener, state: NodeState): Use | undefined {
  const { protocol, port, process } = listener;
  const isDaemon = process === 'swarmd';
  if (process === PROBE_PROCESS) return undefined;
  if (protocol === 'udp') {
    const base = state.cluster.info.DataPathPort || DATA_PATH_PORT;
    // The daemon's UDP sockets are those of clients, or reserve a published port.
    if (isDaemon || port === base) return undefined;
    if (!process && port === outerPort('wireguard', base))
      return { owner: 'WireGuard', access: "members' keys" };
    if (!process && port === outerPort('esp', base))
      return { owner: 'VXLAN in IPsec', access: "members' keys" };
  } else {
    if (port === state.facts.sshPort || process === 'sshd') {
      return { owner: 'sshd', access: `${ANYONE}: SSH is never filtered`, isSsh: true };
    }
    const reported = state.node.Description.Listeners ?? DEFAULT_LISTENERS;
    const own = [...reported, { Name: USER_LISTENER, Port: state.userPort }];
    const name = isDaemon ? own.find(({ Port }) => Port === port)?.Name : undefined;
    if (name) {
      const risk = name === 'metrics' ? metricsRisk() : undefined;
      return { owner: `swarmd: ${name}`, access: DAEMON_ACCESS.get(name) ?? ANYONE, risk };
    }
    if (state.routePorts.includes(port) && (isDaemon || process === 'haproxy')) {
      return { owner: 'routes', access: `${ANYONE}, or as each route allows` };
    }
    // It only reserves a published port.
    if (isDaemon) return undefined;
  }
  const owner = process ? `process ${process}` : 'the kernel';
  return { owner, access: `${ANYONE}: swarmd does not filter it`, risk: processRisk(listener) };
}

function* ingressPorts({ services, facts }: NodeState): Iterable<OpenPort> {
  for (const service of services) {
    for (const config of service.Endpoint?.Ports ?? []) {
      const { Protocol: protocol, PublishedPort: port, HostAddresses: targets } = config;
      if (!port || config.PublishMode === 'host') continue;
      const own = facts.addresses.filter(
        ({ ip, device }) => targets?.includes(ip) || targets?.includes(device),
      );
      const ips = targets ? own.map(({ ip }) => ip) : [ALL_ADDRESSES];
      if (ips.length > 0) yield { protocol, port, ips, ...serviceUse(service, config) };
    }
  }
}

/** Those of standalone containers, and of tasks in host mode. */
function* containerPorts({ containers, services, facts }: NodeState): Iterable<OpenPort> {
  // The API shows a dual-stack binding as 0.0.0.0 too. The socket that reserves the port tells them apart.
  const ipv4Only = new Set(
    facts.listeners.filter(({ ip }) => ip === ALL_IPV4_ADDRESSES).map(portKey),
  );
  for (const { Names, Labels, Ports } of containers) {
    const service = services.find(({ ID }) => ID === Labels[SERVICE_ID_LABEL]);
    const owner = `container ${Names[0]?.slice(1)}`;
    for (const { IP = '', PublicPort: port, PrivatePort, Type: protocol } of Ports) {
      if (!port || isLoopback(IP)) continue;
      const config = service?.Endpoint?.Ports?.find(
        (each) =>
          each.PublishMode === 'host' &&
          each.Protocol === protocol &&
          each.TargetPort === PrivatePort &&
          (each.PublishedPort || port) === port,
      );
      const use =
        service && config
          ? serviceUse(service, config)
          : { owner, access: ANYONE, risk: containerRisk(PrivatePort) };
      const isDualStack = IP === ALL_IPV4_ADDRESSES && !ipv4Only.has(portKey({ protocol, port }));
      yield { protocol, port, ips: [isDualStack ? ALL_ADDRESSES : IP], ...use };
    }
  }
}

function serviceUse(service: ServiceObject, config: EndpointPort): Use {
  const owner = `service ${service.Spec.Name}`;
  const allow = config.Allow ?? [];
  if (allow.length > 0) return { owner, access: `only ${truncatedList(allow, 4)}` };
  return { owner, access: ANYONE, risk: serviceRisk(service, config) };
}

function mergeAddresses(ports: readonly OpenPort[]): OpenPort[] {
  const groups = groupBy(ports, ({ port, protocol, owner, access }) =>
    [port, protocol, owner, access].join(),
  );
  return [...groups.values()].map((group) => {
    const ips = [...new Set(group.flatMap((each) => each.ips))].sort();
    return { ...(group[0] as OpenPort), ips: ips.includes(ALL_ADDRESSES) ? [ALL_ADDRESSES] : ips };
  });
}

function mergeRanges(ports: readonly OpenPort[]): OpenPort[] {
  const groups = groupBy(ports, ({ protocol, owner, access, ips }) =>
    [protocol, owner, access, ips].join(),
  );
  const follows = (last: OpenPort, next: OpenPort) =>
    last.port + 1 === next.port && !last.risk && !next.risk;
  return [...groups.values()]
    .flatMap((group) =>
      consecutiveRanges(
        group.sort((a, b) => a.port - b.port),
        follows,
      ),
    )
    .map((run) => ({
      ...(run[0] as OpenPort),
      ...(run.length > 1 && { lastPort: (run.at(-1) as OpenPort).port }),
    }));
}
