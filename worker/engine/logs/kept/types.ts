import type { ExitReason } from '../../../../common/docker/logs/annotations.ts';
import type { TaskIdentity } from '../../../../common/docker/logs/log-selector.ts';
import type { LogLine } from '../../../runtime/io/log-format.ts';
import type { LogOptions } from '../../../runtime/io/log-reader.ts';

/** What labels the log of one container of a task. Times are milliseconds since the epoch. */
export interface TaskLogFacts extends TaskIdentity {
  readonly containerId: string;
  /** Empty for the main container. */
  readonly sidecar: string;
  readonly tty: boolean;
  /** False for the log driver `none`. */
  readonly hasLog: boolean;
  readonly details: Readonly<Record<string, string>>;
  readonly createdAt: number;
  /** Absent while it runs. */
  readonly exit?: TaskExit | undefined;
}

export interface TaskExit {
  readonly at: number;
  readonly code: number;
  readonly reason: ExitReason;
}

export interface KeptLog extends TaskLogFacts {
  /** When its container was removed. */
  readonly keptAt: number;
  /** The disk space that it takes. */
  readonly bytes: number;
}

/** The span of a service's logs that this node has deleted. The identity is that of the last task. */
export interface LogExpiry extends TaskIdentity {
  readonly from: number;
  readonly until: number;
  readonly reason: 'age' | 'size';
}

export interface LogRetention {
  readonly maxAgeMs: number;
  readonly nodeBytes: number;
  readonly serviceBytes: number;
  readonly serviceCount: number;
}

export interface TaskLogOptions extends Omit<LogOptions, 'filter' | 'after'> {
  readonly grep?: string | undefined;
  /** Ends a search at once. `signal` only ends following. */
  readonly cancel: AbortSignal;
}

/** The logs of tasks' containers, whether those exist or were removed. */
export interface TaskLogsApi {
  /** A container that is being removed may be here and in `EngineApi.list`. */
  kept(): Promise<{ logs: Iterable<KeptLog>; expiries: readonly LogExpiry[] }>;
  /** Yields nothing once the log has expired. */
  read(containerId: string, options: TaskLogOptions): AsyncIterable<LogLine[]>;
  /** Whether rotation has deleted the start of the log. */
  isTruncated(containerId: string): boolean;
  /** Deletes all kept logs. Never fails. */
  clear(): Promise<void>;
}
