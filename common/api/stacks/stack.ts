// Stacks in the Engine API: the resolved model that a client sends, and what the managers make of it.

import type { ContainerSpec, Driver, ServiceSpec } from '../docker/service-spec.ts';
import type { SiteRoute } from '../health/site.ts';

type StringMap = Readonly<Record<string, string>>;

/** Docker's label on every object of a stack; its value is the stack's name. */
export const STACK_LABEL = 'com.docker.stack.namespace';
/** Docker's service label for the image as written in the file. */
export const STACK_IMAGE_LABEL = 'com.docker.stack.image';
/** On the job of a pre-start step; its value is the name of the step's service. */
export const PRE_START_LABEL = 'swarm.stack.pre-start';
/** A plan has a field per route, `Route[HOST/PATH]`, instead of their label. */
export const ROUTE_FIELD = 'Route';
/** Likewise for a setting of a standby or backup policy: `Volumes[db].standby`. */
export const POLICY_FIELD = 'Volumes';
/** The field by which a plan says that it starts a stopped service. */
export const STATE_FIELD = 'State';
/** Stands for a value that may be a credential. */
export const HIDDEN_VALUE = '(hidden)';
/** The note on a seeded volume that exists already. */
export const RESEEDED_NOTE = 'gets the files that are new or changed in the project';

/**
 * Every object that a stack owns, with its final name and labels. Services refer to networks, secrets
 * and configs by name; a name that is not listed here is external, and must exist.
 */
export interface StackSpec {
  readonly Services: readonly StackService[];
  readonly Networks: readonly StackNetwork[];
  readonly Secrets: readonly StackFile[];
  readonly Configs: readonly StackFile[];
}

export interface StackService {
  /** Its name in the Compose file. */
  readonly Key: string;
  /** A replicated service without `Replicas` keeps its current number, or starts with one. */
  readonly Spec: ServiceSpec;
  readonly DependsOn?: readonly StackDependency[];
  /** Containers that run to completion, in order, before the service is created or its tasks are replaced. */
  readonly PreStart?: readonly ContainerSpec[];
  /** Credentials for its image, encoded like `X-Registry-Auth`. Default: those that the service has. */
  readonly RegistryAuth?: string;
  /** The same for its sidecars, by name. */
  readonly SidecarRegistryAuth?: Readonly<Record<string, string>>;
  /** Do not start it: a new service is created stopped, for one-off jobs. */
  readonly OnDemand?: boolean;
  /** The `swarm.*` labels that the file spells out. `docker stack deploy` keeps the others. */
  readonly LiteralLabels?: readonly string[];
}

export interface StackDependency {
  readonly Key: string;
  readonly Condition: 'started' | 'healthy' | 'completed';
  /** A failure of the dependency does not stop this service's deploy. */
  readonly Optional?: boolean;
  /** This service's tasks are replaced whenever a deploy replaces the dependency's. */
  readonly Restart?: boolean;
}

/** The body of `POST /networks/create`. */
export interface StackNetwork {
  readonly Name: string;
  readonly Driver?: string;
  readonly Options?: StringMap;
  readonly Labels?: StringMap;
  readonly Internal?: boolean;
  readonly Attachable?: boolean;
  readonly EnableIPv4?: boolean;
  readonly EnableIPv6?: boolean;
  readonly IPAM?: {
    readonly Driver?: string;
    readonly Options?: StringMap;
    readonly Config?: readonly {
      readonly Subnet?: string;
      readonly IPRange?: string;
      readonly Gateway?: string;
      readonly AuxiliaryAddresses?: StringMap;
    }[];
  };
}

/** A secret or config. The managers store changed data as a new version, under a suffixed name. */
export interface StackFile {
  readonly Name: string;
  readonly Labels?: StringMap;
  /** Base64. */
  readonly Data: string;
  /** Instead of `Data`: the `fileDigest` of a version that the stack stores. */
  readonly DataDigest?: string;
  readonly Templating?: Driver;
}

/** The body of `POST /stacks/{name}/deploy`, which returns a `StackPlan`. */
export interface StackDeployRequest extends StackApplyOptions {
  readonly Spec: StackSpec;
  /** Keys of the services to deploy; the others stay as they are. Default: all. */
  readonly Only?: readonly string[];
  /** Remove the stack's services and networks that `Spec` lacks: last, unless another needs their ports or data. */
  readonly Prune?: boolean;
  /** Names of services that `Spec` lacks and `Prune` spares, such as those of inactive profiles. */
  readonly Keep?: readonly string[];
  /** Names of volumes that must exist on some node before the stack starts to mount them. */
  readonly ExternalVolumes?: readonly string[];
  readonly RollbackOnFailure?: boolean;
  /** Routes that other services have pass to this stack once it is deployed. */
  readonly TakeRoutes?: boolean;
  /** Judge no release or handover of this deploy by its HTTP responses. Since 0.5.0. */
  readonly SkipResponseCheck?: boolean;
  /** Supersede a deploy or rollback that is under way, instead of failing with 409. */
  readonly Force?: boolean;
  /** With `DryRun`, for admins: also run the scheduler, and return `Unschedulable`. Since 0.5.0. */
  readonly Schedule?: StackSchedule;
}

/** What the scheduler assumes in a dry run, beyond the cluster's current state. */
export interface StackSchedule {
  /** By service name: the IDs of the nodes that will have its data. */
  readonly Homes: Readonly<Record<string, readonly string[]>>;
  /** By node ID: labels that the node will get. */
  readonly NodeLabels?: Readonly<Record<string, StringMap>>;
}

/** The body of `POST /stacks/{name}/rollback`, which returns a `StackPlan`. */
export interface StackRollbackRequest extends StackApplyOptions {
  /** Default: the last successful revision before the current one. */
  readonly Revision?: number;
  /** Also restores the access rules and secret versions of routes. */
  readonly RestoreAccess?: boolean;
}

export interface StackApplyOptions {
  /** Validate and plan, but change nothing. */
  readonly DryRun?: boolean;
  /** Fail with 409 unless this is still the stack's revision; 0 for a new stack. */
  readonly BaseRevision?: number;
  /** Seconds that each service may go without progress towards being healthy. Default: 300. */
  readonly Timeout?: number;
}

export interface StackPlan {
  /** The stack's revision when the plan was made. */
  readonly BaseRevision: number;
  /** The revision that applies the plan; `BaseRevision` for a dry run and when nothing changes. */
  readonly Revision: number;
  /** The revision that a rollback restores. Since 0.5.0. */
  readonly RollbackOf?: number;
  /** In the order of application. Unchanged objects are not listed. */
  readonly Changes: readonly StackChange[];
  /** Absent without writable mounts, below feature level 3, and if the request joined an earlier one. */
  readonly Data?: readonly StackData[];
  /** Absent if there is none. Since 0.5.0. */
  readonly ReplacedData?: readonly ReplacedData[];
  /** The services with a task that fits no node. Absent without `Schedule`, or if the leader predates 0.5.0. */
  readonly Unschedulable?: readonly { readonly Service: string; readonly Reason: string }[];
  readonly Warnings: readonly string[];
}

/** `POST /services/plan` and `POST /services/{id}/plan`, which take the requests of create and update. */
export interface ServicePlan extends Pick<StackPlan, 'Changes' | 'Warnings'> {
  readonly Name: string;
}

/** A path at which a service will no longer see its data. */
export interface ReplacedData {
  readonly Service: string;
  readonly Target: string;
  /** The volume or host path that keeps the data. */
  readonly Source: string;
  /** Also one of the plan's `Warnings`. */
  readonly Message: string;
}

export type DataOutcome =
  | 'kept'
  | 'created'
  | 'seeded'
  /** A bind source that the slot has not used yet. */
  | 'host'
  | 'per-node'
  | 'remote'
  | 'temporary'
  /** The task cannot start; `Note` has the cause and the remedy. */
  | 'blocked'
  /** The data stays, but no service of the stack mounts it any more. */
  | 'unmounted';

/** Where the data of a writable mount is, and what the plan does with it. Never has driver options. */
export interface StackData {
  readonly Service: string;
  /** Absent if the row applies to all slots. */
  readonly Slots?: readonly number[];
  /** The volume or host path. Absent for a tmpfs, and for anonymous and image volumes. */
  readonly Source?: string;
  /** Absent if it is unmounted. */
  readonly Target?: string;
  readonly Outcome: DataOutcome;
  /** The first of the `NodeCount` nodes that have the data now, by host name. */
  readonly Nodes: readonly string[];
  readonly NodeCount: number;
  readonly Note?: string;
}

export interface StackChange {
  readonly Kind: 'network' | 'secret' | 'config' | 'pre-start' | 'service';
  readonly Name: string;
  readonly Action: 'create' | 'update' | 'replace' | 'run' | 'remove';
  /** Running tasks are replaced. */
  readonly Restarts?: boolean;
  readonly Fields?: readonly FieldChange[];
}

/** Values are display text. They never contain secret data or environment values. */
export interface FieldChange {
  readonly Path: string;
  readonly From?: string | undefined;
  readonly To?: string | undefined;
  readonly Restarts?: boolean;
  /** What the absent value stands for, if that depends on the rest of the spec. Since 0.4.0. */
  readonly Default?: string;
  /** On the first change of a list entry, such as a port: the entry's other fields. Since 0.4.0. */
  readonly Unchanged?: StringMap;
}

export type StackState =
  | 'deploying'
  | 'deployed'
  | 'failed'
  | 'rolling-back'
  | 'rolled-back'
  | 'removing'
  /** All of its services are stopped. */
  | 'stopped'
  /** Made by `docker stack deploy`: labelled services without a stack object. */
  | 'unmanaged';

/**
 * `GET /stacks` and `GET /stacks/{name}`. With `?watch=1` the latter sends a JSON line at once and after
 * each change, and ends when no deploy, rollback or removal is under way.
 */
export interface StackObject {
  readonly Name: string;
  readonly State: StackState;
  /** 0 while unmanaged. */
  readonly Revision: number;
  readonly UpdatedAt?: string;
  /** Why the deploy failed or was rolled back. */
  readonly Message?: string;
  /** Why the site check of a deploy has not passed yet. Since 0.5.0, like the next two. */
  readonly Pending?: string;
  /** What to do about a site check that failed. */
  readonly Advice?: string;
  /** The routes that answered with an error when the current revision succeeded. */
  readonly Answers?: readonly Pick<SiteRoute, 'Name' | 'Answer'>[];
  readonly Services: readonly StackServiceStatus[];
}

export interface StackServiceStatus {
  readonly Key: string;
  readonly Name: string;
  readonly ID?: string;
  readonly State:
    | 'waiting'
    | 'pre-start'
    | 'updating'
    | 'ready'
    | 'failed'
    | 'removing'
    | 'stopping'
    | 'stopped';
  /** What it waits for, or why it failed. */
  readonly Message?: string;
  /** Why a task of a ready service does not answer on a published port. */
  readonly Warning?: string;
  /** The wrong answer that clients get from its new release, which is still being checked. Since 0.5.0. */
  readonly ExposedAnswer?: string;
  /** The warning with which this revision's release passed its response check. Since 0.5.0. */
  readonly CheckWarning?: string;
  /** Running tasks that have the wanted spec. */
  readonly UpToDate: number;
  readonly Desired: number;
  /** The task whose logs explain a failure. */
  readonly FailedTask?: string;
  /** Its canary, while one is active. */
  readonly CanaryID?: string;
  /** The names of its sidecars. */
  readonly Sidecars?: readonly string[];
}

/** `GET /stacks/{name}/revisions`, oldest first. */
export interface StackRevision {
  readonly Revision: number;
  readonly CreatedAt: string;
  readonly State: 'deploying' | 'deployed' | 'failed' | 'superseded';
  readonly Message?: string;
  /** The revision that this one restored. */
  readonly RollbackOf?: number;
  readonly Changes: readonly StackChange[];
}

/** `GET /stacks/{name}/spec`: what a revision deployed. It has no file data and no credentials. */
export interface RevisionSpec {
  readonly Revision: number;
  readonly Services: readonly RevisionService[];
  readonly Networks: readonly StackNetwork[];
  /** The names of the stack's own versions. */
  readonly Secrets: readonly string[];
  readonly Configs: readonly string[];
}

export interface RevisionService
  extends Pick<StackService, 'Key' | 'Spec' | 'DependsOn' | 'PreStart'> {
  /** Of the service that has its name now. */
  readonly ID?: string;
}

/** `DELETE /stacks/{name}`, which responds when the stack is gone, or at once with `?detach=1`. */
export interface StackRemoval {
  /** The local volumes that its services mounted, as `NODE/NAME`. They stay. Absent if there are none. */
  readonly KeptVolumes?: readonly string[];
  /** The networks, secrets and configs that stay because something outside the stack uses them. */
  readonly Warnings: readonly string[];
}
