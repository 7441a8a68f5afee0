import type { AllowLists } from '../../../common/edge/allow-lists.ts';
import type { EndpointConfig, SandboxState } from '../../../netdriver/index.ts';
import type { CanaryTask } from '../../../proto/gen/swarm/canary.ts';
import type { Descriptor } from '../../runtime/image/store/types.ts';
import type {
  ContainerConfig,
  ContainerState,
  EndpointSettings,
  HealthResult,
  HostConfig,
  MountPoint,
  RestartMark,
} from '../types.ts';
import type { Seed } from './seeds.ts';

/** A secret, a config or the API socket's directory, which the container mounts read-only. */
export interface InjectedPath {
  readonly source: string;
  readonly target: string;
}

/** An address that a manager allocated to this container. */
export interface SwarmAttachment {
  readonly id: string;
  readonly networkId: string;
  /** The key in `networks`. */
  readonly network: string;
  /** Without prefix length; '' if unknown. */
  readonly address: string;
}

export interface HookProgress {
  readonly phase: string;
  /** How many hooks of the phase have succeeded. */
  readonly succeeded: number;
  /** Of the hook that is running, or 0. */
  readonly pid: number;
}

/** Stored before the process starts, so that the next daemon does not run it a second time. */
export interface PendingStart {
  readonly startedAt: number;
  readonly sandbox?: SandboxState | undefined;
}

/** Stored before the cleanup, which deletes containerd's record of the exit. */
export type PendingExit = Pick<
  ContainerState,
  'exitCode' | 'finishedAt' | 'oomKilled' | 'lostWith'
>;

/** A container's persistent state, as stored in the database. Immutable: updates replace it. */
export interface ContainerRecord {
  readonly id: string;
  readonly name: string;
  readonly createdAt: number;
  readonly config: ContainerConfig;
  readonly hostConfig: HostConfig;
  /** By network name or ID, as the user specified them. */
  readonly networks: Readonly<Record<string, EndpointSettings>>;
  readonly imageId: string;
  /** Missing in containers that 0.1.0 created. */
  readonly imageManifest?: Descriptor;
  readonly mounts: readonly MountPoint[];
  readonly injected: readonly InjectedPath[];
  readonly seeds?: readonly Seed[];
  readonly taskId: string;
  readonly taskEndpoints: readonly EndpointConfig[];
  /** Set while the agent keeps service traffic away: until its task is ready, and once it is drained. */
  readonly holdsTraffic?: boolean;
  /** The task's mark. A restarted daemon announces its endpoints before the agent runs. */
  readonly canary?: CanaryTask | undefined;
  /** Those of the task's published ports. */
  readonly allowLists?: AllowLists;
  /** A sidecar or a hook has CAP_NET_ADMIN in this container's network namespace. */
  readonly peerConfiguresNetwork?: boolean;
  readonly hookProgress?: HookProgress | undefined;
  readonly restart?: RestartMark | undefined;
  readonly state: ContainerState;
  readonly pendingStart?: PendingStart | undefined;
  readonly pendingExit?: PendingExit | undefined;
  readonly healthLog: readonly HealthResult[];
  readonly failingStreak: number;
  readonly restartCount: number;
  /** `unless-stopped` and `always` do not restart a container that a user stopped. */
  readonly stoppedByUser: boolean;
  /** Set while running; the network driver needs it to adopt the sandbox after a daemon restart. */
  readonly sandbox?: SandboxState;
  /** Kept across restarts; released when the container stops or leaves the network. */
  readonly attachments: readonly SwarmAttachment[];
  /** The swarm networks among `networks`, as of the last attachment. A worker cannot look them up later. */
  readonly swarmNetworks?: Readonly<Record<string, { readonly id: string; readonly name: string }>>;
}

export const newState: ContainerState = {
  status: 'created',
  pid: 0,
  exitCode: 0,
  error: '',
  oomKilled: false,
  startedAt: 0,
  finishedAt: 0,
  health: 'none',
};

/** The change to a record whose process has started. */
export function asStarted(
  { restart, state: { finishedAt } }: ContainerRecord,
  { pid, startedAt, sandbox }: PendingStart & { readonly pid: number },
): Partial<ContainerRecord> {
  return {
    ...(sandbox && { sandbox }),
    ...(restart && {
      restart: { ...restart, isDue: false },
      holdsTraffic: restart.holdsTraffic,
      hookProgress: undefined,
    }),
    pendingStart: undefined,
    pendingExit: undefined,
    healthLog: [],
    failingStreak: 0,
    state: { ...newState, status: 'running', pid, startedAt, finishedAt },
  };
}

/** Whether the container has a process. */
export const isActive = ({ state }: ContainerRecord): boolean =>
  state.status === 'running' || state.status === 'paused';

/** The ids of the container's own image and of those that it mounts. */
export const imagesOf = ({
  imageId,
  mounts,
}: Pick<ContainerRecord, 'imageId' | 'mounts'>): string[] => [
  imageId,
  ...mounts.flatMap(({ image }) => (image ? [image.id] : [])),
];

/** The names of the volumes that the container mounts. */
export const volumesOf = ({ mounts }: ContainerRecord): string[] =>
  mounts.flatMap(({ name, type }) => (type === 'volume' ? [name] : []));

export function mountTargetsOf({ injected, mounts }: ContainerRecord): string[] {
  return [...mounts.map(({ destination }) => destination), ...injected.map(({ target }) => target)];
}
