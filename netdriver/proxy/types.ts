import type { ApiAccessLogEntry } from '../../common/api/routes.ts';
import type {
  EntryListeners,
  EntrySettings,
  FailingRoute,
  RefusedRoute,
  VirtualHost,
} from '../../proto/gen/swarm/routes.ts';
import type { CheckedService, TrafficSample } from '../../proto/gen/swarm/samples.ts';

/** What the managers assign to an entry node. An unchanged host usually keeps its identity. */
export interface RouteTable {
  readonly settings: EntrySettings;
  readonly hosts: ReadonlyMap<string, VirtualHost>;
  /** Why load balancers should avoid this node. The node itself sets it. */
  readonly unhealthy?: 'shutting-down' | undefined;
}

/** A routed task, as seen from `ingress_sbox`. */
export interface RoutedTask {
  readonly taskId: string;
  /** Its IPv4 address on the ingress network. */
  readonly address: string;
  /** From a routed port to the port to dial, which differs if the task publishes that number. */
  readonly ports: ReadonlyMap<number, number>;
  /** Selects its target for each route. */
  readonly specVersion?: number | undefined;
  /** False while it starts or drains: it gets no new requests. */
  readonly isReady: boolean;
  /** It does not listen yet, and is ready only because no other task is. */
  readonly isStarting?: boolean | undefined;
  /** It could take requests, and is not ready only because its slot has a later task. */
  readonly isDisplaced?: boolean | undefined;
  /** The canary that it belongs to, until that is promoted. */
  readonly canaryId?: string | undefined;
}

/** The data plane, as the proxy sees it. */
export interface RoutedTasks {
  /** The path of `ingress_sbox`, while it is wired. */
  namespace(): string | undefined;
  /** Whether its traffic is encrypted with keys that do not survive a reboot. */
  needsLeaderKeys?(): boolean;
  /** False after a daemon restart until gossip has synced: `of` may still lack running tasks. */
  isComplete(): boolean;
  of(serviceId: string): readonly RoutedTask[];
  /** Without `serviceIds`, anything may have changed. Returns the unsubscribe function. */
  onChange(listener: (serviceIds?: ReadonlySet<string>) => void): () => void;
}

/** One route on this node. Counters survive reloads. */
export interface RouteStats {
  /** See `routeName`. */
  readonly route: string;
  /** The loaded route with its options: see `formatRoute`. */
  readonly spec: string;
  readonly serviceId: string;
  readonly serviceName: string;
  /** Why the route is not served; empty if it is. */
  readonly error: string;
  /** In lower-case hexadecimal; empty without a certificate. */
  readonly certificateSerial: string;
  readonly backends: number;
  readonly requests: number;
  /** By status class: `2xx`. */
  readonly responses: Readonly<Record<string, number>>;
  /** The mean response time of recent requests. */
  readonly latencyMs: number;
}

export interface ProxyStatus {
  readonly isUp: boolean;
  /** Since the daemon started. Restarts count too. */
  readonly reloads: number;
}

export type AccessLogEntry = Omit<ApiAccessLogEntry, 'Node'>;

export interface AccessLogQuery {
  /** Route names; undefined for all requests, also those that matched no route. */
  readonly routes?: readonly string[] | undefined;
  /** With `routes`: also the requests to these hosts that were refused before they matched a route. */
  readonly hosts?: readonly string[] | undefined;
  readonly tail: number;
  readonly follow: boolean;
}

/** How long the node has had no session: `late` may be an election, `lost` is not. */
export type LeaderState = 'connected' | 'late' | 'lost';

/** An entry node has `requested` a sleeping service, and the node with its reserve has `started` it. */
export type WakeSignal = 'requested' | 'started';

/** How nodes without a leader wake services. See docs/internals/entry-proxy.md#without-a-leader. */
export interface WakeSignals {
  /** Replaces this node's services. */
  publish(signal: WakeSignal, serviceIds: ReadonlySet<string>): void;
  /** The services of all live nodes. */
  read(signal: WakeSignal): ReadonlySet<string>;
  /** Returns the unsubscribe function. */
  onChange(listener: () => void): () => void;
}

/** The node's HTTP proxy. Until the first `setRoutes`, one from a previous run keeps its routes. */
export interface EntryProxy {
  /** Undefined stops the proxy. Calls `onLoaded` once `table` applies, unless a later table overtakes it. */
  setRoutes(table: RouteTable | undefined, onLoaded?: () => void): void;
  /** Once the leader is `lost`, a node without a table serves the one on its disk. */
  setLeaderState(state: LeaderState): void;
  /** For a host shutdown: the health path answers 503 from now on, and routes keep serving. */
  failHealthChecks(): void;
  /** Why the node does not serve its routes, with the remedy. */
  error(): string | undefined;
  refusedRoutes(): readonly RefusedRoute[];
  /** The routes whose requests have been failing. */
  failingRoutes(): readonly FailingRoute[];
  /** Calls `listener` when they have changed. */
  onFailingRoutes(listener: () => void): () => void;
  /** The listener settings that HAProxy has loaded. */
  listeners(): EntryListeners | undefined;
  /** Undefined without routes. */
  status(): ProxyStatus | undefined;
  /** The routes that HAProxy has loaded or refused. */
  stats(): Promise<readonly RouteStats[]>;
  /**
   * The sampled services that had traffic since the previous call, so there can be only one caller.
   * Undefined if HAProxy cannot be read.
   */
  takeTraffic(): Promise<TrafficSample[] | undefined>;
  /** The responses of the services in an update, since the previous call. */
  takeChecked(): Promise<CheckedService[]>;
  /** A request has started to wait for a task. Returns the unsubscribe function. */
  onHeld(listener: () => void): () => void;
  logs(query: AccessLogQuery, signal: AbortSignal): AsyncIterable<AccessLogEntry>;
}
