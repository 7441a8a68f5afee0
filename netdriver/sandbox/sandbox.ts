import type { StackNames } from '../../proto/gen/swarm/dns.ts';
import { addressesOf } from '../base/dual-stack.ts';
import { ipOf } from '../base/ipv4.ts';
import { containerNetns } from '../base/names.ts';
import type {
  EndpointConfig,
  EndpointInfo,
  PortBinding,
  SandboxConfig,
  SandboxInfo,
  SandboxState,
  SubnetConfig,
} from '../base/types.ts';
import type { TableWriter } from '../kernel/nftables/table-writer.ts';
import { HOST, type Netns } from '../kernel/types.ts';
import {
  containerResolvConf,
  parseResolvConf,
  RESOLVER_ADDRESS,
  type ResolvConf,
} from '../resolver/resolv-conf.ts';
import type { Resolver } from '../resolver/resolver.ts';
import { extraHostLines, hostsFile } from './hosts-file.ts';

const SHORT_ID_LENGTH = 12;

/** A container's endpoint on one network, as it was wired. */
export interface SandboxEndpoint {
  readonly config: EndpointConfig;
  /** '' on networks without a device: host and none. */
  readonly ifname: string;
  /** CIDR, '' without a device. */
  readonly address: string;
  /** As in `EndpointConfig`. */
  readonly ipv6Address?: string;
  readonly mac: string;
  readonly gateway: string;
}

/** Which way the container's default route goes. */
export interface DefaultGateway {
  /** The network it uses; undefined for the gateway bridge. */
  readonly networkId: string | undefined;
  readonly ifname: string;
  /** CIDR. */
  readonly address: string;
  readonly ipv6Address?: string;
  readonly mac: string;
  readonly gateway: string;
  /** Of that network or bridge. */
  readonly subnets: readonly SubnetConfig[];
  /** Of the gateway bridge; a network's is that of its endpoint. */
  readonly mtu?: number;
  /** Another bridge, by which IPv6 leaves where this one has none. */
  readonly ipv6?: Pick<DefaultGateway, 'ifname' | 'address' | 'ipv6Address' | 'subnets'>;
}

/** One container's place in the network: what is wired, and nothing that wires. */
export class Sandbox {
  /** Another one when the container is renamed. */
  config: SandboxConfig;
  readonly endpoints = new Map<string, SandboxEndpoint>();
  ports: readonly PortBinding[] = [];
  egress: DefaultGateway | undefined;
  /** Its container has yet to start: see `NetDriverApi.createSandbox`. */
  isPending = false;
  serviceEnabled = false;
  serviceStarting = false;
  /** The task does not listen on its published ports. It is announced as starting. */
  isBackup = false;
  /** The task has been in its service's load balancers, and may be draining now. */
  wasReady = false;
  /** Its rules count the inbound packets that bypass the entry proxies. */
  countsDirectTraffic = false;
  resolver: { server: Resolver; udpPort: number; tcpPort: number } | undefined;
  /** The DNS names of the task's stack. */
  stack: StackNames | undefined;
  /** The task's service has one replica. */
  isSoleReplica = false;
  rules: TableWriter | undefined;
  /** The address that the rules lead datagrams of the mesh to. */
  outside = '';
  /** Ingress endpoints that answers find their way back to. */
  clientRoutes: ReadonlySet<string> = new Set();

  /** The host's DNS servers are on its loopback, which only the embedded resolver can reach. */
  readonly #needsForwarder: boolean;

  constructor(config: SandboxConfig, { isHostDnsOnLoopback = false } = {}) {
    this.config = config;
    this.#needsForwarder = isHostDnsOnLoopback && config.dns.nameservers.length === 0;
  }

  /** Of a running container, without its endpoints. It keeps the resolver that its resolv.conf names. */
  static restored(state: SandboxState, host: { isHostDnsOnLoopback: boolean }): Sandbox {
    const { config, endpoints, info, serviceEnabled } = state;
    const isHostDnsOnLoopback = endpoints.every(isDefaultBridge)
      ? parseResolvConf(info.resolvConf).nameservers.includes(RESOLVER_ADDRESS)
      : host.isHostDnsOnLoopback;
    const sandbox = new Sandbox(config, { isHostDnsOnLoopback });
    sandbox.serviceEnabled = serviceEnabled;
    sandbox.wasReady = serviceEnabled;
    return sandbox;
  }

  get id(): string {
    return this.config.containerId;
  }

  /** `HOST` when the container lives in the host's namespace. */
  get netns(): Netns {
    return this.config.mode === 'host' ? HOST : containerNetns(this.id);
  }

  /** Undefined for a standalone container. */
  get serviceName(): string | undefined {
    for (const { config } of this.endpoints.values()) {
      if (config.service) return config.service.name;
      // On a bridge, a task has its service's name as its first alias.
      const isTask = config.taskId && this.config.containerName.endsWith(`.${config.taskId}`);
      if (isTask) return config.aliases[0];
    }
    return undefined;
  }

  /** '' unless the managers assigned its first endpoint. */
  get taskId(): string {
    return this.endpoints.values().next().value?.config.taskId ?? '';
  }

  /** The addresses of its hostname in /etc/hosts. Servers bind the first, which is the *primary address*. */
  get hostnameAddresses(): string[] {
    const endpoints = [...this.endpoints.values()];
    const ipsOf = (some: SandboxEndpoint[]) => some.flatMap(ownAddresses).map(ipOf);
    const at = endpoints.findIndex(({ config }) => config.network.ingress);
    if (at < 0) return ipsOf(endpoints);
    // Peers do not reach the ingress address, and proxies do not reach the IPv6 one that resolvers prefer.
    const ipv4 = ipsOf(endpoints.slice(0, at)).filter((ip) => !ip.includes(':'));
    if (ipv4.length > 0) return ipv4;
    // It has no other IPv4 network, or a release before 0.5.0 attached the ingress first.
    return [...ipsOf(endpoints.slice(at)).slice(0, 1), ...ipsOf(endpoints.toSpliced(at, 1))];
  }

  get ingress(): SandboxEndpoint | undefined {
    return [...this.endpoints.values()].find((endpoint) => endpoint.config.network.ingress);
  }

  /** The default bridge has no names, as with Docker, so a resolver there only forwards. */
  get wantsResolver(): boolean {
    return [...this.endpoints.values()].some(
      ({ ifname, config }) => ifname !== '' && (this.#needsForwarder || !isDefaultBridge(config)),
    );
  }

  /** It has host ports, and routes that could divert the replies to their clients. */
  get needsReturnRoutes(): boolean {
    const { egress, endpoints, ports } = this;
    return egress !== undefined && ports.length > 0 && (!egress.networkId || endpoints.size > 1);
  }

  /** All its networks besides the ingress are internal: it has no egress, and no forwarded DNS. */
  get isInternal(): boolean {
    const wired = [...this.endpoints.values()].filter(
      ({ config, ifname }) => ifname !== '' && !config.network.ingress,
    );
    return wired.length > 0 && wired.every(({ config }) => config.network.internal);
  }

  /** Every name under which others on a network find this container. */
  dnsNames(endpoint: Pick<EndpointConfig, 'aliases'>): string[] {
    const { containerName, hostname } = this.config;
    const shortId = this.id.slice(0, SHORT_ID_LENGTH);
    return [...new Set([containerName, ...endpoint.aliases, shortId, hostname])].filter(Boolean);
  }

  endpointInfo(endpoint: SandboxEndpoint): EndpointInfo {
    const { config } = endpoint;
    return {
      endpointId: config.endpointId,
      networkId: config.network.id,
      networkName: config.network.name,
      ifname: endpoint.ifname,
      macAddress: endpoint.mac,
      addresses: ownAddresses(endpoint),
      gateway: endpoint.gateway,
      ...ipv6GatewayOf(endpoint),
      aliases: config.aliases,
      dnsNames: isDefaultBridge(config) ? [] : this.dnsNames(config),
    };
  }

  info(host: ResolvConf, netnsPath: string): SandboxInfo {
    const endpoints = [...this.endpoints.values()];
    return {
      netnsPath: this.config.mode === 'host' ? '' : netnsPath,
      ports: this.ports,
      resolvConf: this.#resolvConf(host),
      hosts: this.#hosts(),
      endpoints: endpoints.map((endpoint) => this.endpointInfo(endpoint)),
    };
  }

  state(host: ResolvConf, netnsPath: string): SandboxState {
    return {
      config: this.config,
      endpoints: [...this.endpoints.values()].map(({ config }) => config),
      info: this.info(host, netnsPath),
      serviceEnabled: this.serviceEnabled,
    };
  }

  #hosts(): string {
    const { domainname = '', extraHosts, hostname, mode } = this.config;
    if (mode === 'host') return extraHostLines(extraHosts, '127.0.0.1');
    return hostsFile({
      hostname,
      domainname,
      addresses: this.hostnameAddresses,
      extraHosts,
      gateway: this.egress?.gateway || (this.egress?.subnets[0]?.ipv6?.gateway ?? ''),
    });
  }

  /** A container that shares the host's namespace resolves as the host does, loopback and all. */
  #resolvConf(host: ResolvConf): string {
    const { dns, mode } = this.config;
    if (mode === 'host' && dns.nameservers.length === 0) {
      const own = { ...dns, nameservers: host.nameservers };
      return containerResolvConf(host, own, false);
    }
    return containerResolvConf(host, dns, this.wantsResolver);
  }
}

/** Only bridges lead outside; overlays do so through another one, by IPv4. */
function ipv6GatewayOf({ config: { network } }: SandboxEndpoint): Partial<EndpointInfo> {
  const [{ ipv6 } = {}] = network.subnets as [SubnetConfig?];
  const hasGateway = network.driver === 'bridge' && !network.internal;
  return ipv6 && hasGateway ? { ipv6Gateway: ipv6.gateway } : {};
}

/** CIDR. */
export function ownAddresses({ address, config, ipv6Address }: SandboxEndpoint): string[] {
  return address ? addressesOf(config.network, address, ipv6Address) : [];
}

function isDefaultBridge({ network }: EndpointConfig): boolean {
  return network.driver === 'bridge' && network.name === 'bridge';
}
