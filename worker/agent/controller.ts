import { errorMessage } from '../../common/base/errors.ts';
import { sidecarText } from '../../common/workloads/tasks/errors.ts';
import type { Task } from '../../proto/gen/swarm/objects.ts';
import {
  type ContainerStatus,
  type PortStatus,
  TaskReason,
  type TaskStatus,
} from '../../proto/gen/swarm/types.ts';
import type { StopOptions } from '../engine/types.ts';

export type StartOutcome = 'running' | 'complete';

/** The code of a status's text, and the sidecar or container that it is about. */
export type Cause = Pick<TaskStatus, 'reason' | 'sidecar' | 'subject'>;

export interface Note extends Cause {
  readonly message: string;
}

/** Whether a reason describes the containers' present state, which a new daemon must read again. */
export function isTransient(reason: TaskReason | undefined): boolean {
  return (
    reason === TaskReason.HEALTH_UNKNOWN ||
    reason === TaskReason.UNHEALTHY ||
    reason === TaskReason.PAUSED ||
    reason === TaskReason.RESTARTING ||
    reason === TaskReason.AWAITING_CONTAINER
  );
}

/** Reports the task's listening ports, and a new status message if one is given. */
export type Report = (message?: string, cause?: Cause) => void;

/** Runs one task. Operations come one at a time; an aborted one rejects with the signal's reason. */
export interface Controller {
  /** Makes all that is needed to start, and tells in words how far it is. Idempotent. */
  prepare(signal: AbortSignal, reportProgress: (progress: string) => void): Promise<void>;
  /** Resolves when the task is ready (healthy, if it has a check), or has exited with 0. Idempotent. */
  start(signal: AbortSignal, report: Report): Promise<StartOutcome>;
  /** Resolves when the task ended well; rejects with `TaskExitError` when it did not. */
  wait(signal: AbortSignal, report: Report): Promise<void>;
  /** Ends it, gently first. Idempotent. */
  shutdown(signal: AbortSignal, report: Report): Promise<void>;
  /** Removes every trace, running or not. Idempotent. */
  remove(): Promise<void>;
  /** The managers changed the task. May be called during an operation. */
  update?(task: Task): void;
  /**
   * Makes the next `start` or `wait` restart the task's containers; `interrupt` aborts the current one.
   * Resolves once they have started. Undefined if the task has no process to restart.
   */
  restart?(options: StopOptions, interrupt: () => void): Promise<void> | undefined;
  /** Why a pre-stop hook failed, which does not fail the task. */
  stopWarning?(): Error | undefined;
  /** Replaces the status message for as long as it lasts. */
  notice?(): Note | undefined;
  /** When the task's main process ended, if it has; in milliseconds since the epoch. */
  exitedAt?(): number | undefined;
  /** Why the task's main process exited with 0. */
  exitReason?(): TaskReason;
  /** True if no process of the task can have run. */
  neverStarted?(): boolean;
  /** What is known of the container now; undefined while there is none. */
  status(): { container: ContainerStatus; ports: PortStatus | undefined } | undefined;
}

/** The task ran, and ended badly. */
export class TaskExitError extends Error {
  readonly exitCode: number;

  /** `cause` leads the message, because `service ps` truncates it. */
  constructor(exitCode: number, reason?: string, cause?: string) {
    super([cause, `task: non-zero exit (${exitCode})`, reason].filter(Boolean).join(': '));
    this.name = 'TaskExitError';
    this.exitCode = exitCode;
  }
}

/** The failure of a sidecar, which the message names. */
export class SidecarError extends Error {
  readonly sidecar: string;

  constructor(sidecar: string, cause: unknown) {
    super(sidecarText(sidecar, errorMessage(cause)), { cause });
    this.name = 'SidecarError';
    this.sidecar = sidecar;
  }
}

/** Worth another try: the state of the task is kept and the operation repeated. */
export class TemporaryError extends Error {
  constructor(message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'TemporaryError';
  }
}
