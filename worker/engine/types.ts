import type { Duplex } from 'node:stream';
import type { StorageUsage } from '../../common/api/data/storage.ts';
import type { NodeUsage } from '../../common/api/health/usage.ts';
import type { TaskIdentity } from '../../common/docker/logs/log-selector.ts';
import type { AllowLists } from '../../common/edge/allow-lists.ts';
import type { HookPhase, LifecycleHook } from '../../common/workloads/options/hooks.ts';
import type { EndpointConfig, PortBinding } from '../../netdriver/index.ts';
import type { CanaryTask } from '../../proto/gen/swarm/canary.ts';
import type { VolumePermit } from '../../proto/gen/swarm/volumes.ts';
import type {
  ContainerConfig,
  ContainerCreateBody,
  EndpointSettings,
  HostConfig,
} from '../runtime/config-types.ts';
import type { Descriptor } from '../runtime/image/store/types.ts';
import type { LogLine } from '../runtime/io/log-format.ts';
import type { LogOptions } from '../runtime/io/log-reader.ts';
import type { BuilderApi, BuildKitApi } from './build/types.ts';
import type { ProcessTable } from './container/process-table.ts';
import type { ImagesApi } from './image/types.ts';
import type { TaskLogsApi } from './logs/kept/types.ts';
import type { SlotVolumes, VolumesApi } from './volume/types.ts';

export type { ProgressMessage } from '../../common/docker/images/pull-progress.ts';
export type * from '../runtime/config-types.ts';
export type {
  Descriptor,
  Platform,
  Progress,
  PullState,
  RegistryAuth,
} from '../runtime/image/store/types.ts';
export type { LogLine } from '../runtime/io/log-format.ts';
export type { LogOptions } from '../runtime/io/log-reader.ts';
export type * from './build/types.ts';
export type * from './image/types.ts';
export type * from './logs/kept/types.ts';
export type { StampUse } from './volume/stamp-table.ts';
export type * from './volume/types.ts';

/**
 * The containers of one node. Shapes are those of the Docker Engine API wherever it has one.
 */

/** A file that the engine puts into the container from memory (a secret or a config). */
export interface InjectedFile {
  readonly path: string;
  readonly uid: number;
  readonly gid: number;
  readonly mode: number;
  readonly data: Uint8Array;
  /** Secrets live on a tmpfs of their own and never touch the disk. */
  readonly secret: boolean;
}

/** What only the agent can ask of a container: it belongs to a swarm task. */
export interface TaskContainerOptions {
  readonly slotVolumes?: SlotVolumes;
  readonly permits?: readonly VolumePermit[] | undefined;
  readonly taskId: string;
  readonly endpoints: readonly EndpointConfig[];
  readonly files: readonly InjectedFile[];
  /** Gives the container an API socket at /var/run/docker.sock. */
  readonly hasApiSocket?: boolean;
  /** The container gets no service traffic until `admitTraffic`. */
  readonly holdsTraffic?: boolean;
  /** Privileges of other processes in its network namespace: sidecars and hooks. */
  readonly networkPeers?: readonly NetworkPrivileges[];
}

export type NetworkPrivileges = Pick<HostConfig, 'CapAdd' | 'CapDrop' | 'Privileged'>;

export interface HookRun {
  readonly phase: HookPhase;
  readonly hooks: readonly LifecycleHook[];
  /** For all hooks together. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

export type ContainerStatus =
  | 'created'
  | 'running'
  | 'paused'
  | 'restarting'
  | 'removing'
  | 'exited'
  | 'dead';

export interface ContainerState {
  readonly status: ContainerStatus;
  readonly pid: number;
  readonly exitCode: number;
  readonly error: string;
  readonly oomKilled: boolean;
  readonly startedAt: number; // milliseconds since the epoch, 0 for never
  readonly finishedAt: number;
  readonly health: 'none' | 'starting' | 'healthy' | 'unhealthy';
  /** What its last run ended with, if not by itself: the host, its shim, or the last disk space. */
  readonly lostWith?: 'host' | 'runtime' | 'disk' | undefined;
}

/** The result of one health check probe. */
export interface HealthResult {
  readonly start: number; // milliseconds since the epoch
  readonly end: number;
  readonly exitCode: number;
  readonly output: string;
}

/** A mount as decided at creation: what `Mounts` of the inspect answer lists. */
export interface MountPoint {
  readonly type: 'bind' | 'volume' | 'tmpfs' | 'image';
  /** A volume's name or an image's reference; '' otherwise. */
  readonly name: string;
  /** On the host; '' for tmpfs. */
  readonly source: string;
  readonly destination: string;
  readonly driver: string;
  readonly mode: string;
  readonly readWrite: boolean;
  readonly propagation: string;
  readonly nonRecursive: boolean;
  /** mount(8) options of a tmpfs. */
  readonly tmpfsOptions: string;
  /** Made for this container alone; removed with it. */
  readonly anonymous: boolean;
  /** For type image: its snapshot's key, and where that is mounted while the container starts. */
  readonly image?: { readonly id: string; readonly snapshot: string; readonly root: string };
}

/** A container's place on a network, as GET /containers has it. */
export interface NetworkEndpoint {
  readonly IPAMConfig: EndpointSettings['IPAMConfig'] | null;
  readonly Links: readonly string[] | null;
  readonly Aliases: readonly string[] | null;
  readonly DriverOpts: Readonly<Record<string, string>> | null;
  readonly GwPriority: number;
  readonly NetworkID: string;
  readonly MacAddress: string;
  readonly EndpointID: string;
  readonly Gateway: string;
  readonly IPAddress: string;
  readonly IPPrefixLen: number;
  readonly IPv6Gateway: string;
  readonly GlobalIPv6Address: string;
  readonly GlobalIPv6PrefixLen: number;
  readonly DNSNames: readonly string[] | null;
}

export interface StopOptions {
  readonly timeout?: number; // seconds
  readonly signal?: string;
}

/** Marks a task's container while the agent restarts it. It survives the daemon, but not a reboot. */
export interface RestartMark {
  /** False once the container has started again. */
  readonly isDue: boolean;
  readonly stop: StopOptions;
  /** Applies to the next run. */
  readonly holdsTraffic: boolean;
}

/** The agent, which alone starts the containers of tasks. */
export interface TaskSupervisor {
  /** Resolves once all containers of that container's task have started again. */
  restart(container: Container, options: StopOptions): Promise<void>;
  startRefusal(container: Container): Error;
}

/** `EngineApi.startContainer` and `restart` for the API's clients, who may not start a task's container. */
export interface UserCommandsApi {
  supervisor: TaskSupervisor | undefined;
  start(ref: string): Promise<boolean>;
  restart(ref: string, options?: StopOptions): Promise<void>;
}

/** A container as lists and lookups give it. Immutable. */
export interface Container {
  readonly id: string;
  readonly name: string; // without the leading slash
  readonly createdAt: number;
  readonly config: ContainerConfig; // merged with the image's
  readonly hostConfig: HostConfig;
  readonly imageId: string;
  /** Missing in containers that 0.1.0 created. */
  readonly imageManifest?: Descriptor;
  readonly state: ContainerState;
  /** The last probes, oldest first. */
  readonly healthLog: readonly HealthResult[];
  readonly restartCount: number;
  readonly mounts: readonly MountPoint[];
  /** By the network's name. */
  readonly networks: Readonly<Record<string, NetworkEndpoint>>;
  readonly ports: readonly PortBinding[];
  readonly taskId: string; // '' for standalone containers
  readonly restart?: RestartMark | undefined;
  /** A request, not the process itself, ended its last run. */
  readonly stoppedByUser?: boolean;
  /** The project files that its start could not update in a seeded volume. */
  readonly seedConflicts?: readonly string[];
  /** Why the runtime cannot run its health check. */
  readonly probeError?: string;
  /** Of a task: the requests in flight when the grace period of its stop ended. */
  readonly requestsCut?: number;
  readonly canary?: CanaryTask | undefined;
  readonly allowLists?: AllowLists;
}

/** The container's side of an attach: what it prints, and where its input goes. */
export interface AttachOptions {
  readonly stdin: boolean;
  readonly stdout: boolean;
  readonly stderr: boolean;
  /** Print what the log has first. */
  readonly logs: boolean;
  readonly stream: boolean;
  /** As the Docker CLI writes them; undefined is ctrl-p,ctrl-q. */
  readonly detachKeys?: string;
}

export interface ExecConfig {
  Cmd: string[];
  AttachStdin?: boolean;
  AttachStdout?: boolean;
  AttachStderr?: boolean;
  Tty?: boolean;
  Env?: string[] | null;
  User?: string;
  WorkingDir?: string;
  Privileged?: boolean;
  DetachKeys?: string;
  /** `[height, width]` of the terminal at the start. */
  ConsoleSize?: number[];
}

export interface ExecStartOptions {
  readonly detach: boolean;
  readonly tty?: boolean;
  /** Overrides the exec's `ConsoleSize`. */
  readonly consoleSize?: number[] | undefined;
}

/** GET /exec/{id}/json. */
export interface ExecInspect {
  ID: string;
  Running: boolean;
  ExitCode: number | null;
  ProcessConfig: {
    tty: boolean;
    entrypoint: string;
    arguments: string[];
    user: string;
    privileged: boolean;
  };
  OpenStdin: boolean;
  OpenStdout: boolean;
  OpenStderr: boolean;
  CanRemove: boolean;
  ContainerID: string;
  DetachKeys: string;
  Pid: number;
}

/** What an event tells: the fields of GET /events. */
export interface EngineEvent {
  readonly type: 'container' | 'image' | 'network' | 'volume';
  readonly action: string;
  readonly id: string;
  readonly attributes: Readonly<Record<string, string>>;
  readonly timeMs: number;
}

/** The place of a standalone container on a network of the swarm. */
export interface ContainerAttachment {
  readonly id: string;
  readonly containerId: string;
  /** The container runs without its endpoint, as after the node left its swarm. */
  readonly isUnplugged?: true;
}

/**
 * Attaches standalone containers to networks of the swarm: their addresses are the managers' to give.
 * Set by the node while it is in a swarm.
 */
export interface SwarmAttacher {
  /** Of the attachments in `held` the one on this network is given again, if there is one. */
  attach(
    request: {
      containerId: string;
      network: string;
      aliases: readonly string[];
      addresses: readonly string[];
      held: readonly string[];
    },
    signal?: AbortSignal,
  ): Promise<{ attachmentId: string; endpoint: Omit<EndpointConfig, 'endpointId'> }>;
  /**
   * Never fails, and does not wait long for managers: once they hear of this node again, it gives back
   * whatever is not in `EngineApi.attachments`.
   */
  detach(attachmentId: string): Promise<void>;
}

/**
 * `ref` is a full id, a name, or a unique id prefix; SWM_NOT_FOUND `No such container: X`.
 *
 * Of a task's container with service endpoints the engine itself lets the services' traffic in
 * (`NetDriverApi.enableService`) once it listens, or is healthy, and keeps it out (`disableService`,
 * waited for) before it sends a stop signal.
 */
export interface RemoveOptions {
  readonly force: boolean;
  readonly volumes: boolean;
  /** Kept with the log of a task's container. */
  readonly task?: TaskIdentity;
}

export interface EngineApi {
  /** Opens its state, connects to containerd (or starts it), adopts the containers that still run. */
  start(): Promise<void>;
  /** Containers go on running. */
  stop(): Promise<void>;
  readonly commands: UserCommandsApi;
  readonly images: ImagesApi;
  readonly builder: BuilderApi;
  readonly buildKit: BuildKitApi;
  readonly volumes: VolumesApi;
  readonly taskLogs: TaskLogsApi;
  /** Without arguments, `discard` removes all local snapshots of volumes. */
  readonly snapshots: { discard(volumes?: readonly string[]): Promise<void> };
  setSwarmAttacher(attacher: SwarmAttacher | undefined): void;
  /** What containers have now, or are to run with again. */
  attachments(): readonly ContainerAttachment[];
  /**
   * The managers count an attachment no more: if its container runs it gets another, with the address
   * that it has while nobody else got it. Throws when that has to be tried again.
   */
  reattach(attachment: ContainerAttachment): Promise<void>;

  create(
    body: ContainerCreateBody,
    options: {
      name?: string;
      platform?: string;
      task?: TaskContainerOptions;
      signal?: AbortSignal;
    },
  ): Promise<{ id: string; warnings: string[] }>;
  /** Throws if a created container lacks its user, command, devices or mount sources. */
  checkStart(ref: string, signal: AbortSignal): Promise<void>;
  /** False when it ran already. As everywhere here, `signal` ends a wait for a remote mount. */
  startContainer(ref: string, signal?: AbortSignal): Promise<boolean>;
  /**
   * Resolves when service traffic is enabled for a container without a health check: with true if it
   * listens, and with false after the timeout or if no port is expected.
   */
  serves(ref: string): Promise<boolean>;
  /** Ends `holdsTraffic`; `serves` then tells when the traffic is enabled. */
  admitTraffic(ref: string): Promise<void>;
  /** Sets the allow lists of a task's ports, also while it runs, and stores its current grants with them. */
  setAllowLists(ref: string, allowLists: AllowLists): Promise<void>;
  /** For a container that has not started yet. */
  setHostname(ref: string, hostname: string): Promise<void>;
  /** Sets or clears a task's canary mark, also while it runs. */
  setCanary(ref: string, canary: CanaryTask | undefined): Promise<void>;
  markRestart(ref: string, restart: RestartMark | undefined): Promise<void>;
  /** The part of a stop before the signal: holds service traffic, and waits `timeout` seconds for requests. */
  drain(ref: string, timeout: number): Promise<void>;
  /** Runs the hooks that have not yet succeeded in this container, and throws at the first failure. */
  runHooks(ref: string, run: HookRun): Promise<void>;
  /** Stop signal, then SIGKILL after the grace (seconds). False when it did not run. */
  stopContainer(ref: string, options?: StopOptions): Promise<boolean>;
  restart(ref: string, options?: StopOptions): Promise<void>;
  kill(ref: string, signal?: string): Promise<void>;
  pause(ref: string): Promise<void>;
  unpause(ref: string): Promise<void>;
  rename(ref: string, name: string): Promise<void>;
  remove(ref: string, options: RemoveOptions): Promise<void>;
  /** Takes a link of the default bridge from a container; the one that it leads to stays. */
  unlink(ref: string, alias: string): Promise<void>;
  wait(
    ref: string,
    condition: 'not-running' | 'next-exit' | 'removed',
    signal?: AbortSignal,
  ): Promise<{ exitCode: number; error?: string }>;
  resize(ref: string, height: number, width: number): Promise<void>;
  /** All containers, or those of one task. */
  list(taskId?: string): readonly Container[];
  get(ref: string): Container;
  /** GET /containers/{id}/json, whole. */
  inspect(ref: string): Promise<Record<string, unknown>>;
  /** Bytes of its own layer and of its whole file system, counted anew. */
  sizes(ref: string): Promise<{ SizeRw: number; SizeRootFs: number }>;
  /** Measures the state directory. `keptCopies` names the volumes that count as such. */
  storage(keptCopies: readonly string[]): Promise<StorageUsage>;
  /** Evicts idle caches and snapshots, and unneeded images of deploys. Resolves with the freed bytes. */
  pruneCaches(): Promise<number>;
  /** `psOptions`: as `ps` takes them; '' is as `ps -ef`. Throws SWM_INVALID_ARGUMENT. */
  top(ref: string, psOptions?: string): Promise<ProcessTable>;
  /** One sample of GET /containers/{id}/stats. */
  stats(ref: string): Promise<Record<string, unknown>>;
  /** What this machine and all of its containers use; much cheaper than `stats` of each. */
  usage(): Promise<NodeUsage>;
  /** The CPU time of a container's cgroup; undefined unless it runs. */
  cpuSeconds(id: string): number | undefined;
  logs(ref: string, options: LogOptions): AsyncIterable<LogLine>;
  /** What the options of its log want to be told with each line: labels, variables and a tag. */
  logDetails(ref: string): Readonly<Record<string, string>>;
  /** Log collectors that are down, and dropped lines. */
  logWarnings(): string[];
  /**
   * The returned stream carries what the client sees (multiplexed in 8-byte frames unless the
   * container has a TTY) and takes what it types. It ends when the container does or on detach keys.
   */
  attach(ref: string, options: AttachOptions): Promise<Duplex>;
  execCreate(ref: string, config: ExecConfig): Promise<string>;
  /** Same stream as `attach`; undefined when detached. */
  execStart(execId: string, options: ExecStartOptions): Promise<Duplex | undefined>;
  execResize(execId: string, height: number, width: number): Promise<void>;
  execInspect(execId: string): ExecInspect;
  /** tar of a path: GET archive, with its stat header; PUT archive. */
  archiveStat(
    ref: string,
    path: string,
    signal?: AbortSignal,
  ): Promise<{ name: string; size: number; mode: number; mtime: string; linkTarget: string }>;
  archiveGet(ref: string, path: string, signal?: AbortSignal): Promise<AsyncIterable<Buffer>>;
  archivePut(
    ref: string,
    path: string,
    tar: AsyncIterable<Buffer>,
    options: { noOverwriteDirNonDir: boolean; copyUidGid?: boolean; signal?: AbortSignal },
  ): Promise<void>;

  /** GET export: the whole file system as a tar, without volumes. */
  export(ref: string): AsyncIterable<Buffer>;
  /** GET changes: what differs from the image. 0 modified, 1 added, 2 deleted. */
  changes(ref: string): Promise<{ Path: string; Kind: 0 | 1 | 2 }[]>;
  /** New limits and restart policy, also while it runs. */
  update(ref: string, change: Partial<HostConfig>): Promise<{ warnings: string[] }>;

  /** `network` is a name or id of a local network, or of an attachable swarm network; `name` accompanies an id. */
  connectNetwork(
    network: string,
    ref: string,
    settings: EndpointSettings,
    name?: string,
  ): Promise<void>;
  disconnectNetwork(network: string, ref: string, name?: string): Promise<void>;

  /** Health and life of tasks' containers, for the agent; every container event, for the API. */
  /** The first listener with `replay` also gets the latest events from before it. */
  onEvent(listener: (event: EngineEvent) => void, options?: { replay: boolean }): () => void;
}
