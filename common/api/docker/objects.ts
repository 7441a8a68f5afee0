// The swarm objects of the Engine API: the daemon's converters return these types, and the CLI reads them.

import type { ObjectOwner } from '../access/owners.ts';
import type { DataPathSpec, DataPathStatus } from '../cluster/data-path.ts';
import type { TaskReasonName } from '../health/task-reason.ts';
import type { ServiceReleases } from '../workloads/releases.ts';
import type { AutoscaleStatus, CanaryStatus } from '../workloads/service-policies.ts';
import type {
  Driver,
  EndpointPort,
  EndpointSpec,
  GenericResource,
  Platform,
  Resources,
  ServiceSpec,
  TaskTemplate,
} from './service-spec.ts';

export type * from './service-spec.ts';

export interface Versioned {
  readonly ID: string;
  readonly Version: { readonly Index: number };
  readonly CreatedAt: string;
  readonly UpdatedAt: string;
}

/** The fields of `GET /info` that the CLI acts on. */
export interface Info {
  readonly ID: string;
  readonly Name: string;
  readonly Swarm: SwarmInfo;
  readonly [other: string]: unknown;
}

export interface SwarmInfo {
  readonly NodeID: string;
  readonly NodeAddr: string;
  readonly LocalNodeState: string;
  readonly ControlAvailable: boolean;
  readonly Error?: string;
  readonly VersionWarnings?: readonly string[];
  readonly RemoteManagers?: readonly { readonly NodeID: string; readonly Addr: string }[] | null;
  readonly NodeVersion?: string;
  readonly NodeFeatureLevel?: number;
  // Only on managers.
  readonly Nodes?: number;
  readonly Managers?: number;
  readonly FeatureLevel?: number;
  readonly RequiredFeatureLevel?: number;
  readonly Cluster?: ClusterInfo | null;
  readonly Warnings?: readonly string[];
}

export interface ClusterInfo extends Versioned {
  readonly Spec: ClusterSpec;
  readonly TLSInfo?: TlsInfo;
  readonly RootRotationInProgress?: boolean;
  readonly DefaultAddrPool?: readonly string[];
  readonly SubnetSize?: number;
  readonly DataPathPort?: number;
  /** Not Docker's. */
  readonly DataPathStatus?: DataPathStatus;
}

export interface Swarm extends ClusterInfo {
  readonly JoinTokens: { readonly Worker: string; readonly Manager: string };
}

export interface ClusterSpec {
  readonly Name?: string;
  readonly Labels: Record<string, string> | null;
  readonly Orchestration: { readonly TaskHistoryRetentionLimit?: number };
  readonly Raft: {
    readonly SnapshotInterval?: number;
    readonly KeepOldSnapshots?: number;
    readonly LogEntriesForSlowFollowers?: number;
    readonly ElectionTick?: number;
    readonly HeartbeatTick?: number;
  };
  readonly Dispatcher: { readonly HeartbeatPeriod?: number };
  readonly CAConfig: {
    readonly NodeCertExpiry?: number;
    readonly ForceRotate?: number;
    readonly ExternalCAs?: readonly ExternalCa[];
  };
  readonly TaskDefaults: { readonly LogDriver?: Driver };
  readonly EncryptionConfig: { readonly AutoLockManagers?: boolean };
  /** Not Docker's. */
  readonly DataPath?: DataPathSpec;
}

/** The trusted root CA and the issuer. Subject and public key are base64 of DER. */
export interface TlsInfo {
  readonly TrustRoot?: string;
  readonly CertIssuerSubject?: string;
  readonly CertIssuerPublicKey?: string;
}

export interface ExternalCa {
  readonly Protocol: string;
  readonly URL: string;
  readonly Options?: Readonly<Record<string, string>>;
  readonly CACert: string;
}

export interface NodeSpec {
  readonly Name?: string;
  readonly Labels: Record<string, string> | null;
  readonly Role: string;
  readonly Availability: string;
}

/** Not Docker's: a port of the node's daemon, which services may not publish. */
export interface NodeListener {
  readonly Name: string;
  readonly Protocol: string;
  readonly Port: number;
  readonly IP?: string;
}

export interface NodeObject extends Versioned {
  readonly Spec: NodeSpec;
  /** Not Docker's: present during a graceful drain, while availability is `pause`. */
  readonly Drain?: { readonly MoveVolumes: boolean; readonly StartedAt: string };
  /** Almost empty for a node that has never registered. */
  readonly Description: {
    readonly Hostname?: string;
    readonly TLSInfo?: TlsInfo;
    readonly Listeners?: readonly NodeListener[];
    readonly Platform: Platform;
    readonly Resources: Resources;
    readonly Engine: {
      readonly EngineVersion?: string;
      readonly FeatureLevel?: number;
      readonly Labels?: Record<string, string>;
      readonly Plugins?: readonly { readonly Type: string; readonly Name: string }[];
    };
  };
  readonly Status: { readonly State: string; readonly Message?: string; readonly Addr: string };
  readonly ManagerStatus?: {
    readonly Leader?: boolean;
    readonly Reachability: string;
    readonly Addr: string;
  };
}

export interface TaskObject extends Versioned {
  readonly Name?: string;
  readonly Labels?: Record<string, string>;
  /** Absent for a network attachment. */
  readonly ServiceID?: string;
  readonly NodeID?: string;
  readonly Slot?: number;
  /** Not Docker's: the node to which a rebalance moves the task. */
  readonly PlannedNodeID?: string;
  /** Not Docker's: the task that this one replaces in a drain or a rebalance. */
  readonly Replaces?: string;
  /** Not Docker's: marks a task of the new version until this canary is promoted. */
  readonly CanaryID?: string;
  readonly DesiredState: string;
  readonly Spec: TaskTemplate;
  readonly Status: {
    readonly Timestamp: string;
    readonly State: string;
    readonly Message?: string;
    readonly Err?: string;
    /** Not Docker's: the code of `Err`, or else of `Message`. */
    readonly Reason?: TaskReasonName;
    /** Not Docker's: the sidecar that `Reason` is about. */
    readonly Sidecar?: string;
    readonly ContainerStatus?: {
      readonly ContainerID: string;
      readonly PID: number;
      readonly ExitCode: number;
      /** Not Docker's: the running task was seen healthy, or listening on an expected port. */
      readonly Ready?: boolean;
      /** Not Docker's: the requests in flight when the grace period of its stop ended. */
      readonly RequestsCut?: number;
      /** Not Docker's. `ExitCode` is set once the sidecar has exited. */
      readonly Sidecars?: readonly {
        readonly Name: string;
        readonly ContainerID: string;
        readonly ExitCode?: number;
      }[];
    };
    readonly PortStatus?: { readonly Ports?: readonly EndpointPort[] };
  };
  readonly JobIteration?: { readonly Index: number };
  readonly NetworksAttachments?: readonly {
    readonly Network: object;
    readonly Addresses: readonly string[];
  }[];
  readonly GenericResources?: readonly GenericResource[];
  readonly Volumes?: null;
  /** The task started without the data of a volume. */
  readonly Warnings?: readonly string[];
  /** Why each node was rejected for a pending task. */
  readonly Rejections?: readonly {
    readonly NodeID: string;
    readonly Filter: string;
    readonly Wanted: string;
    readonly Had: string;
  }[];
}

export interface ServiceObject extends Versioned {
  readonly Spec: ServiceSpec & { readonly Name: string };
  readonly Owner?: ObjectOwner;
  readonly PreviousSpec?: ServiceSpec;
  /** Not Docker's: it runs no tasks until it is started. */
  readonly Stopped?: boolean;
  /** Not Docker's: it is scaled to zero until the next routed request. */
  readonly Sleeping?: boolean;
  readonly CanaryStatus?: CanaryStatus;
  readonly Releases?: ServiceReleases;
  readonly AutoscaleStatus?: AutoscaleStatus;
  readonly Endpoint?: {
    readonly Spec?: EndpointSpec;
    readonly Ports?: readonly EndpointPort[];
    readonly VirtualIPs?: readonly { readonly NetworkID: string; readonly Addr: string }[];
  };
  readonly UpdateStatus?: {
    readonly State?: string;
    readonly StartedAt?: string;
    readonly CompletedAt?: string;
    readonly Message?: string;
    /** Ours: the task that halted the update. */
    readonly FailedTaskID?: string;
    /** Ours: the old tasks that a completed update left running. */
    readonly KeptTasks?: number;
  };
  readonly ServiceStatus?: {
    readonly RunningTasks: number;
    readonly DesiredTasks: number;
    readonly CompletedTasks?: number;
  };
  readonly JobStatus?: {
    readonly JobIteration: { readonly Index: number };
    readonly LastExecution?: string;
  };
  readonly Warnings?: readonly string[];
}

export interface NetworkObject {
  /** Only for a network of the swarm, on a manager. */
  readonly Owner?: ObjectOwner;
  readonly Id: string;
  readonly Name: string;
  readonly Driver: string;
  readonly Scope: string;
  readonly Created: string;
  readonly EnableIPv4: boolean;
  readonly EnableIPv6: boolean;
  readonly Internal: boolean;
  readonly Attachable: boolean;
  readonly Ingress: boolean;
  readonly IPAM: {
    readonly Driver: string;
    readonly Options: object | null;
    readonly Config: readonly object[] | null;
  };
  readonly ConfigFrom: { readonly Network: string };
  readonly ConfigOnly: boolean;
  readonly Containers: Record<string, object>;
  readonly Options: Record<string, string>;
  readonly Labels: Record<string, string> | null;
}
