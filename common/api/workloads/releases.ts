// The releases of a service in the Engine API. None of this is Docker's.

/** Of skipping the response check, of `check=PATH`, and of a rollback to the earlier release. */
export const RELEASES_FEATURE_LEVEL = 5;

export type CandidatePhase = 'pending' | 'checking' | 'canary' | 'rolling' | 'held';

/** `Releases` of a service. A job has none, and neither has a service before its first update. */
export interface ServiceReleases {
  /** The last release that passed. Absent if its spec could not be kept. */
  readonly Accepted?: {
    readonly Image: string;
    /** Absent for the first release. */
    readonly AcceptedAt?: string;
    /** Of its response check. */
    readonly Warning?: string;
  };
  /** The service's own spec, until it is accepted or rolled back. */
  readonly Candidate?: NewRelease & {
    readonly Phase: CandidatePhase;
    readonly Warning?: string;
    /** Clients get the answer in `Cause`, and the check has time left. */
    readonly Exposed?: boolean;
  };
  /** The release that was rolled back automatically, until the next write. */
  readonly RolledBack?: NewRelease & {
    /** What the rollback could not restore. */
    readonly Loss?: string;
  };
}

export interface NewRelease {
  readonly Image: string;
  /** How it differs from the accepted release. It has no values but counts and images. */
  readonly Changes?: string;
  /** Why it was rejected, or has not passed yet. */
  readonly Cause?: string;
}
