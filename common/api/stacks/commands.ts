// The API behind `stack run`, `stop`, `start`, `restart`, `pull` and `down --volumes`.
import type { StackDependency, StackServiceStatus } from './stack.ts';

/** On a one-off job and its container; its value is the name of the service that it copies. */
export const ONE_OFF_LABEL = 'swarm.stack.one-off';

export const SERVICE_ACTIONS = ['stop', 'start', 'restart'] as const;
export type ServiceAction = (typeof SERVICE_ACTIONS)[number];

/** `GET /stacks/{name}/services`: the health of each service now, whatever the last deploy's result. */
export interface StackMember extends StackServiceStatus {
  readonly ID: string;
  readonly DependsOn: readonly StackDependency[];
  readonly Started: boolean;
  /** Nothing is left to run: a one-shot service has exited with 0, or it has no replicas. */
  readonly Completed: boolean;
  /** False if tasks should answer on its ports, and none does. */
  readonly Serving: boolean;
  readonly Job: boolean;
  /** A task has no node. */
  readonly Unplaced: boolean;
  /** A start wakes it. */
  readonly Sleeping?: boolean;
  /** Deployed only for one-off jobs. */
  readonly OnDemand: boolean;
  /** Why it cannot be restarted now. Since 0.5.0. */
  readonly RestartRefusal?: string;
}

/** The body of `POST /services/{id}/run`. Absent fields keep the service's values. */
export interface RunRequest {
  readonly Cmd?: readonly string[] | undefined;
  readonly Entrypoint?: readonly string[] | undefined;
  readonly Env?: readonly string[];
  readonly Labels?: Readonly<Record<string, string>>;
  readonly User?: string | undefined;
  readonly WorkingDir?: string | undefined;
  readonly Tty?: boolean;
  readonly OpenStdin?: boolean;
  readonly ConsoleSize?: readonly number[] | undefined;
  /** The replica whose data it gets. Default: the first. */
  readonly Index?: number | undefined;
  /** Copy this sidecar instead of the main container. Implies `JoinTask`. */
  readonly Sidecar?: string | undefined;
  /** Use the network namespace of the replica's running task, where its sidecars are. */
  readonly JoinTask?: boolean;
  /** Start at once, and outlive the request. */
  readonly Detach?: boolean | undefined;
  /** Remove a detached job as soon as it has ended. */
  readonly AutoRemove?: boolean | undefined;
}

/** A line of its response. A job that is `ready` has a container, and waits for `POST /services/{ID}/start`. */
export interface RunStatus {
  readonly ID: string;
  readonly Name: string;
  /** `failed`: the command did not start, or its exit code is unknown. */
  readonly State: 'pending' | 'preparing' | 'ready' | 'running' | 'exited' | 'failed';
  readonly ContainerID?: string | undefined;
  readonly ExitCode?: number;
  readonly Message?: string | undefined;
}

/** The body of `POST /stacks/{name}/pull`, which returns a `NodeOutcome` for each eligible node. */
export interface StackPullRequest {
  /** With a digest, so that no node's tags change. */
  readonly Image: string;
  readonly Constraints?: readonly string[] | undefined;
  readonly Platforms?:
    | readonly { readonly Architecture?: string; readonly OS?: string }[]
    | undefined;
}

export interface NodeOutcome {
  readonly Node: string;
  readonly Error?: string | undefined;
}

/** `GET /stacks/{name}/volumes`: what the stack owns or mounts, also after its removal. */
export interface StackVolume {
  readonly Name: string;
  readonly Nodes: readonly string[];
  readonly StandbyNodes: readonly string[];
  /** Why `stack down --volumes` leaves it. */
  readonly Kept?: string | undefined;
}

/** `DELETE /stacks/{name}/volumes?name=…` returns one for each copy. */
export interface VolumeOutcome extends NodeOutcome {
  readonly Name: string;
}
