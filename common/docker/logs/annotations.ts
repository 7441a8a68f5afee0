// What the log routes of services, tasks and stacks add with `annotate=1`: JSON, in frames of stream 0.

/** Set on responses that honour `annotate`, `grep` and `until`. Earlier releases ignore those. */
export const LOG_FEATURES_HEADER = 'swarm-log-features';

export const EXIT_REASONS = [
  'exited',
  'stopped',
  'oom-killed',
  'unhealthy',
  'host',
  'runtime',
  'disk',
] as const;
export type ExitReason = (typeof EXIT_REASONS)[number];

export type GapReason =
  | 'age'
  | 'size'
  | 'rotated'
  | 'driver'
  | 'unreadable'
  | 'node-down'
  | 'node-removed'
  | 'node-unavailable'
  | 'node-outdated';

/** Precedes the first line of a task, which may no longer exist. */
export interface TaskAnnotation {
  readonly Type: 'task';
  readonly TaskID: string;
  readonly ServiceName: string;
  /** 0 for a task of a global service. */
  readonly Slot: number;
  readonly NodeName: string;
}

/** Follows the last line of a task's main container. */
export interface ExitAnnotation {
  readonly Type: 'exit';
  readonly TaskID: string;
  readonly Time: string;
  readonly ExitCode: number;
  readonly Reason: ExitReason;
}

/** Lines that the request selects are missing, or may be. */
export interface GapAnnotation {
  readonly Type: 'gap';
  readonly Reason: GapReason;
  readonly Message: string;
}

export type LogAnnotation = TaskAnnotation | ExitAnnotation | GapAnnotation;
