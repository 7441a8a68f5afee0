import type { Alert, Webhook } from '../../proto/gen/swarm/alerts.ts';
import type { ChangeRecord } from '../../proto/gen/swarm/audit.ts';
import type { BackupRun, BackupTarget } from '../../proto/gen/swarm/backups.ts';
import type {
  Cluster,
  Config,
  Network,
  Node,
  Resource,
  Secret,
  Service,
  Task,
  Volume,
  VolumeClaim,
  VolumeHold,
  VolumeMove,
} from '../../proto/gen/swarm/objects.ts';
import type { VolumeProtection } from '../../proto/gen/swarm/protection.ts';
import type { HostCertificate, RouteConfig } from '../../proto/gen/swarm/routes.ts';
import type { StackLimits } from '../../proto/gen/swarm/stack_limits.ts';
import type { Stack, StackPart } from '../../proto/gen/swarm/stacks.ts';
import type { NodeRole, TaskState } from '../../proto/gen/swarm/types.ts';
import type { User } from '../../proto/gen/swarm/users.ts';
import type { VolumeAccess } from '../../proto/gen/swarm/volume_access.ts';

/** The kinds of objects, by the name that addresses them everywhere. */
export interface ObjectTypes {
  cluster: Cluster;
  node: Node;
  network: Network;
  service: Service;
  task: Task;
  secret: Secret;
  config: Config;
  volume: Volume;
  resource: Resource;
  claim: VolumeClaim;
  move: VolumeMove;
  hold: VolumeHold;
  volumeAccess: VolumeAccess;
  user: User;
  webhook: Webhook;
  alert: Alert;
  stack: Stack;
  stackPart: StackPart;
  stackLimits: StackLimits;
  routeConfig: RouteConfig;
  certificate: HostCertificate;
  protection: VolumeProtection;
  backupTarget: BackupTarget;
  backupRun: BackupRun;
}

export type Kind = keyof ObjectTypes;

/**
 * What an index answers. Kinds without the index never match. An address on a network is held by
 * services (virtual IPs), nodes (load balancers) and tasks whose observed state is at most RUNNING.
 */
export type Selector =
  | { readonly name: string } // case-insensitive; not nodes and tasks
  | { readonly namePrefix: string }
  | { readonly versionOf: string } // secrets and configs: the versions with a suffixed name
  | { readonly idPrefix: string }
  | { readonly serviceId: string } // tasks
  | { readonly nodeId: string } // tasks, claims, holds, moves from or to it, services with a reserve
  | { readonly volume: string } // claims, holds, moves and backup runs
  | { readonly dataId: string } // claims, by their reported or desired stamp
  | { readonly keptOf: string } // claims, by the volume of which they are a kept copy
  | { readonly isSetAside: true } // claims of kept and superseded copies
  | { readonly slotVolumesOf: string } // claims, by service name
  | { readonly isTemplate: true } // volume access records
  | { readonly stack: string } // stack parts, and what has a stack's label
  | { readonly slot: { readonly serviceId: string; readonly slot: number } } // tasks
  | { readonly desiredState: TaskState } // tasks
  | { readonly networkId: string } // tasks and services that reference it, nodes attached to it
  | { readonly address: { readonly networkId: string; readonly ip: string } }
  | { readonly publishedPort: { readonly protocol: number; readonly port: number } } // services
  | { readonly routeHost: string } // services
  | { readonly hasRoutes: true } // services
  | { readonly excludesWriters: true } // tasks of one-off jobs
  | { readonly secretId: string } // tasks and services
  | { readonly configId: string } // tasks and services
  | { readonly mayLead: true } // nodes whose observed or desired role is manager
  | { readonly role: NodeRole }; // nodes, observed role

/**
 * A view that is consistent during the synchronous callback that received it; the objects in it are
 * immutable and may be kept. Only a view of the committed state may be kept too: later commits show in it.
 */
export interface ReadTx {
  get<K extends Kind>(kind: K, id: string): ObjectTypes[K] | undefined;
  /** In no particular order. */
  find<K extends Kind>(kind: K, by: Selector): readonly ObjectTypes[K][];
  all<K extends Kind>(kind: K): Iterable<ObjectTypes[K]>;
  count(kind: Kind): number;
  /** The size of all secrets, or of all configs, without visiting them. */
  fileBytes(kind: FileKind): number;
  /** What all services ask for. Visits only those that changed since the last call. */
  serviceTotals(): ServiceTotals;
}

export interface ServiceTotals {
  readonly specBytes: number;
  readonly ports: number;
  readonly routes: number;
  /** Of replicated services and jobs. */
  readonly tasks: number;
  readonly taskBytes: number;
  /** Of global services and jobs, on each node. */
  readonly tasksPerNode: number;
  readonly taskBytesPerNode: number;
}

export type FileKind = 'secret' | 'config';

export interface WriteTx extends ReadTx {
  /** Throws SWM_CONFLICT on a taken id or name. `meta` is filled in. */
  create<K extends Kind>(kind: K, object: ObjectTypes[K]): void;
  /**
   * Replaces an object. Throws SWM_NOT_FOUND, SWM_CONFLICT on a taken name, and SWM_OUT_OF_SEQUENCE
   * ("update out of sequence") unless `object.meta.version` is the version of the object in this
   * transaction's view. Code that read the object in the same transaction always passes.
   * `meta.specVersion` becomes the new version unless `object.spec` is the very spec of the object
   * in this view: writers keep the specs that they do not replace. With `keepsSpecVersion` it stays
   * in any case, so that a client that read the object earlier may still update it.
   */
  update<K extends Kind>(
    kind: K,
    object: ObjectTypes[K],
    options?: { keepsSpecVersion: boolean },
  ): void;
  /** Throws SWM_NOT_FOUND. */
  remove(kind: Kind, id: string): void;
  /** Sets the transaction's audit record. A transaction that changes nothing drops it. */
  audit(record: ChangeRecord): void;
}

export interface CommittedRecord {
  /** The Raft index of the change. */
  readonly index: number;
  readonly record: ChangeRecord;
}

/** The committed audit records that the store still has. */
export interface AuditTrail {
  get(id: string): ChangeRecord | undefined;
  /** In commit order. */
  after(index: number): CommittedRecord[];
}

export type StoreChange = {
  [K in Kind]:
    | { readonly type: 'create'; readonly kind: K; readonly object: ObjectTypes[K] }
    | {
        readonly type: 'update';
        readonly kind: K;
        readonly object: ObjectTypes[K];
        readonly old: ObjectTypes[K];
      }
    | { readonly type: 'remove'; readonly kind: K; readonly object: ObjectTypes[K] };
}[Kind];

/** All that one committed transaction changed, in order. */
export interface Commit {
  readonly index: number;
  readonly changes: readonly StoreChange[];
  /** True after a snapshot was restored: `changes` is empty, everything may differ. */
  readonly restored: boolean;
}

/**
 * Says which request of a client a transaction carries out, over all the attempts of that client. See
 * `StoreRequest` of the contract.
 */
export interface RequestId {
  readonly session: string;
  readonly number: number;
  readonly settled: number;
}

export interface Store {
  /** Reads the committed state. */
  view<T>(read: (tx: ReadTx) => T): T;
  /**
   * Runs `write` at once against the newest proposed state, proposes what it changed, and resolves
   * with its result when that is committed and visible to `view`. A `write` that throws proposes
   * nothing and rejects with what it threw; one that changes nothing resolves once everything it
   * could have read is committed. Rejects with SWM_NOT_LEADER, and with SWM_LEADER_LOST when
   * leadership went away in between (the write may or may not survive).
   * At most 200 changes and 1.5 MiB; use `batch` for more.
   */
  update<T>(write: (tx: WriteTx) => T): Promise<T>;
  /**
   * Like `update`, for a request that may come again: `write` runs unless an attempt before this one has
   * written already, here or at an earlier leader. It returns the id of the object that it is about, and
   * so does this.
   */
  updateOnce(request: RequestId, write: (tx: WriteTx) => string): Promise<string>;
  /**
   * A transaction over the committed state that is never proposed and has no size limit, to find out
   * whether many writes would succeed. It may be kept across commits, which show through it.
   */
  draft(): WriteTx;
  /** Splits `items` over as many transactions as needed. Settles after all that it has proposed. */
  batch<I>(items: Iterable<I>, write: (tx: WriteTx, item: I) => void): Promise<void>;
  /**
   * Calls `listener` synchronously after each commit, in order, without gaps. A listener must not
   * throw and must not block: it notes what changed and returns.
   */
  subscribe(listener: (commit: Commit) => void): () => void;
  /** The Raft index of the last applied entry. */
  readonly appliedIndex: number;
  /** Resolves when `appliedIndex >= index`. */
  waitApplied(index: number, signal?: AbortSignal): Promise<void>;
}
