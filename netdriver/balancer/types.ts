import type { L4Protocol, Netns } from '../kernel/types.ts';

export interface Backend {
  readonly ip: string;
  /** Shares of new connections; 0 drains: what is established goes on. */
  readonly weight: number;
  /** Others are nearer: it gets no new connections while they can take them, and keeps what it has. */
  readonly backup?: true;
  /** Its connections begin with a header of the PROXY protocol, of this version. */
  readonly proxyProtocol?: number;
}

/** `rr` is weighted round robin, `sh` keeps a client's address on one backend. */
export type BalancerScheduler = 'rr' | 'sh';

/** A service's address inside its network. */
export interface VirtualService {
  readonly vip: string;
  readonly backends: readonly Backend[];
}

/** A port published by the routing mesh, or a range of them. Backends take it on the same port. */
export interface PublishedPort {
  readonly protocol: L4Protocol;
  readonly port: number;
  /** Of a range, whose first is `port`. */
  readonly last?: number;
  /** Hide the client's address behind the balancer's. */
  readonly snat: boolean;
  readonly backends: readonly Backend[];
  /** Absent: published on every address of the node. */
  readonly on?: PublishedOn;
  /** CIDR; the host enforces it. Absent admits all clients, and empty none. */
  readonly allow?: readonly string[];
}

/** The kernel writes no headers: a relay leads clients to such a port's backends. */
export function isRelayed({ backends }: Pick<PublishedPort, 'backends'>): boolean {
  return backends.some(({ proxyProtocol }) => proxyProtocol);
}

/** A relay has something to do for the port: a task behind it takes connections. */
export function needsRelay(port: Pick<PublishedPort, 'backends'>): boolean {
  return isRelayed(port) && port.backends.some(({ weight, backup }) => weight > 0 && !backup);
}

/** Several services may publish one port, each on other addresses of the node. */
interface PublishedOn {
  readonly places: readonly string[];
  /** In the balancer's namespace, what arrives at these places has this address of the service. */
  readonly address: string;
}

/** What a load balancer should do, for one service or for several. */
export interface BalancerPlan {
  /** The balancer's own address on the network, where answers to hidden clients go. */
  readonly address: string;
  readonly scheduler: BalancerScheduler;
  /** Bytes of a packet on the network, which what comes in from elsewhere must be told. */
  readonly mtu: number;
  readonly services: readonly VirtualService[];
  readonly ports: readonly PublishedPort[];
  /** The same services under their IPv6 addresses, where the network has both families. */
  readonly ipv6?: Omit<BalancerPlan, 'ipv6'>;
}

/** Plans by service ID; undefined for a service that is gone. */
export type ServicePlans = ReadonlyMap<string, BalancerPlan | undefined>;

/** A change of a load balancer's plan. */
export interface PlanChange {
  /** The settings, as a plan without services and ports. */
  readonly base: BalancerPlan;
  /** Only the services that changed. */
  readonly services: ServicePlans;
}

/** Balances what the kernel cannot. */
export interface PortRelay {
  /**
   * Serves the relayed ones among the ports, and ends its connections to backends that no port has. Resolves
   * with the backends that it still has connections to, if it knows.
   */
  apply(plan: RelayPlan): Promise<ReadonlySet<string> | undefined>;
}

export interface RelayPlan extends Pick<BalancerPlan, 'scheduler' | 'ports'> {
  /** The balancer's. */
  readonly netns: Netns;
}
