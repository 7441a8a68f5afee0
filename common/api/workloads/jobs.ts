/** The objects of `/jobs`, which is not part of Docker's API. Times are RFC 3339. */

export interface JobObject {
  /** The ID of the service. */
  readonly ID: string;
  readonly Name: string;
  /** Absent for a job without a schedule. */
  readonly Cron?: {
    readonly Schedule: string;
    readonly Timezone: string;
    readonly Suspended: boolean;
    readonly NextRun?: string;
    /** Why the answering manager cannot read the settings, such as a time zone that it lacks. */
    readonly Error?: string;
    /** Set while the schedule has the day rule of 0.2.0. */
    readonly Warning?: string;
  };
  /** Newest first. A job without a schedule has only its latest run. */
  readonly Runs: readonly JobRunObject[];
}

export interface JobRunObject {
  /** The `JobIteration` of its tasks. Absent for skipped runs. */
  readonly Number?: number;
  readonly State: 'running' | 'succeeded' | 'failed' | 'timed out' | 'replaced' | 'skipped';
  /** Why it failed, was stopped or was skipped. */
  readonly Message: string;
  /** Absent for a manual run. */
  readonly ScheduledAt?: string;
  readonly StartedAt?: string;
  readonly EndedAt?: string;
  /** The instants from `ScheduledAt` to `Until` were skipped: `Count` of them, or more if `Partial`. */
  readonly Skipped?: { readonly Until: string; readonly Count: number; readonly Partial: boolean };
}
