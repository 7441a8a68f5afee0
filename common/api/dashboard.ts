// The protocol between the dashboard's page and the daemon. Times are RFC 3339.

import type { Caller } from './access/roles.ts';
import type { VolumeCopyState } from './data/cluster-volumes.ts';
import type { VolumeMoveObject } from './data/volume-move.ts';
import type { VolumeProtectionObject } from './data/volume-policies.ts';
import type { EndpointPort } from './docker/objects.ts';
import type { Diagnosis } from './health/findings.ts';
import type { SlotProgress } from './health/outcome.ts';
import type { StackObject } from './stacks/stack.ts';
import type { JobObject } from './workloads/jobs.ts';

/** Paths on the dashboard's origin. */
export const DASHBOARD_PATHS = {
  /** POST a `LoginRequest` to get a `NewSession`; GET returns the `SessionInfo`; DELETE logs out. */
  session: '/session',
  /** The prefix of the cluster API. */
  api: '/api',
  /** A WebSocket: `StateMessage`s to the page, `Watch`es from it. */
  state: '/state',
  /**
   * A WebSocket that starts the exec `?exec=ID`. Binary messages are the terminal's bytes. In text
   * messages the page acknowledges the number of bytes that it has rendered.
   */
  terminal: '/terminal',
} as const;

/** A page cannot set a WebSocket's headers, so it offers two subprotocols: this one and its session key. */
export const SOCKET_PROTOCOL = 'swarm-dashboard';
/** A one-time link is the dashboard's URL with this fragment, followed by the code. */
export const LOGIN_FRAGMENT = '#login=';

/** The response of the Engine API's `POST /dashboard/logins`. */
export interface DashboardLogin {
  /** Empty if the request resumed the login of its `Tunnel`. */
  readonly Code: string;
  /** Where the dashboard is on the network; only for a request with `Detach`. */
  readonly URL?: string;
}

export type LoginRequest = { readonly code: string } | { readonly token: string };

export interface SessionInfo {
  readonly caller: Caller;
  readonly expiresAt: string;
}

export interface NewSession extends SessionInfo {
  /** The bearer token of all further requests. */
  readonly key: string;
}

export interface NodeRow {
  readonly id: string;
  readonly name: string;
  readonly role: string;
  readonly availability: string;
  /** `ready`, `down`, `disconnected` or `unknown`. */
  readonly state: string;
  readonly isDraining: boolean;
  readonly address: string;
  readonly manager?: 'leader' | 'reachable' | 'unreachable' | undefined;
  readonly version: string;
  readonly cpus: number;
  readonly memoryBytes: number;
  readonly labels: Readonly<Record<string, string>>;
}

export interface NetworkAddress {
  readonly networkId: string;
  /** With its prefix length. */
  readonly address: string;
}

export interface ServiceRow {
  readonly id: string;
  readonly name: string;
  readonly stack?: string | undefined;
  readonly image: string;
  readonly mode: 'replicated' | 'global' | 'replicated-job' | 'global-job';
  readonly running: number;
  readonly desired: number;
  readonly completed: number;
  readonly progress: SlotProgress;
  /** Running tasks that have the current spec. */
  readonly upToDate: number;
  /** `state` is the API's `UpdateStatus.State`. */
  readonly update?: { readonly state: string; readonly message: string } | undefined;
  readonly isStopped?: boolean | undefined;
  readonly isSleeping?: boolean | undefined;
  readonly autoscale?: { readonly min: number; readonly max: number } | undefined;
  /** Until it ends. `share` is a percentage. */
  readonly canary?:
    | { readonly id: string; readonly share: number; readonly awaitsPromotion: boolean }
    | undefined;
  readonly canRollBack: boolean;
  readonly updatedAt: string;
  readonly networkIds: readonly string[];
  readonly vips: readonly NetworkAddress[];
  readonly ports: readonly EndpointPort[];
  /** The names of its HTTP routes. */
  readonly routes: readonly string[];
}

export interface TaskRow {
  readonly id: string;
  /** '' for the attachment of a standalone container. */
  readonly serviceId: string;
  /** 0 in a global service. */
  readonly slot: number;
  /** '' until it is scheduled. */
  readonly nodeId: string;
  readonly state: string;
  readonly desiredState: string;
  readonly isCanary?: boolean | undefined;
  /** When it entered `state`. */
  readonly since: string;
  readonly error?: string | undefined;
  readonly containerId?: string | undefined;
  /** Those that have not exited. */
  readonly sidecars?:
    | readonly { readonly name: string; readonly containerId: string }[]
    | undefined;
  /** Empty once it has ended. */
  readonly addresses: readonly NetworkAddress[];
}

export interface NetworkRow {
  readonly id: string;
  readonly name: string;
  readonly stack?: string | undefined;
  readonly driver: string;
  readonly subnets: readonly string[];
  readonly isIngress: boolean;
  readonly isInternal: boolean;
  readonly isEncrypted: boolean;
  /** The nodes on which it exists now, each with its load balancer's addresses. */
  readonly nodes: readonly { readonly id: string; readonly addresses: readonly string[] }[];
}

/** A local volume on one node, and the slots (`db.1`) whose data it holds. */
export interface ClaimRow {
  readonly id: string;
  readonly volume: string;
  readonly nodeId: string;
  readonly owners: readonly string[];
  readonly formerOwners: readonly string[];
  readonly state: VolumeCopyState;
  readonly generation: number | undefined;
  readonly users: readonly string[];
}

/** The tables of the state stream. Stacks are keyed by name, all others by ID. */
export interface Rows {
  nodes: NodeRow;
  services: ServiceRow;
  stacks: StackObject;
  jobs: JobObject;
  networks: NetworkRow;
  claims: ClaimRow;
  protections: VolumeProtectionObject;
  moves: VolumeMoveObject;
  tasks: TaskRow;
}
export type Table = keyof Rows;

/** Replaces or, with null, removes rows by key. */
export type RowsMessage = {
  [T in Table]: {
    readonly type: 'rows';
    readonly table: T;
    readonly rows: Readonly<Record<string, Rows[T] | null>>;
  };
}[Table];

export interface UsageSample {
  /** Busy CPUs since the previous sample; absent in the first. */
  readonly cpu?: number | undefined;
  readonly memoryBytes: number;
}

export interface NodeSample extends UsageSample {
  readonly diskUsedBytes: number;
  readonly diskSizeBytes: number;
}

/** One node's sample. Each node has its own message, so that a slow node delays no other. */
export interface UsageMessage {
  readonly type: 'usage';
  readonly nodeId: string;
  /** Milliseconds since the epoch; the same for all nodes in one round. */
  readonly at: number;
  /** Absent if the node did not respond; `error` then says why. */
  readonly node?: NodeSample;
  readonly error?: string;
  /** The watched service's tasks on this node, by task ID. */
  readonly tasks: Readonly<Record<string, UsageSample>>;
  /** While `Watch.memory` is set: the bytes that each service uses on this node, by service ID. */
  readonly memory?: Readonly<Record<string, number>> | undefined;
}

/**
 * A connection starts with `findings`, then all rows in the order of `Rows`, then `synced`. Changes
 * follow as they happen. After a reconnect, rows that were not sent again before `synced` are gone.
 */
export type StateMessage =
  | { readonly type: 'findings'; readonly diagnosis: Diagnosis }
  | RowsMessage
  | { readonly type: 'synced' }
  | UsageMessage;

/** What the page shows. Usage is sampled only while `nodes` or `serviceId` is set. */
export interface Watch {
  readonly nodes?: boolean | undefined;
  /** With `nodes`: also the memory of every service. */
  readonly memory?: boolean | undefined;
  readonly serviceId?: string | undefined;
}
