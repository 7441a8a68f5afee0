// The responses of `GET /cluster/network` and `GET /cluster/trace`.

export interface Problem {
  /** The description, in full sentences. */
  readonly what: string;
  /** The remedy; '' if `what` includes it. */
  readonly advice: string;
}

/** One line of the trace output. */
export interface Hop {
  readonly at: string;
  readonly what: string;
  /** Undefined if the hop was not observed. */
  readonly isOk?: boolean;
}

export interface TraceVerdict {
  readonly from: string;
  readonly to: string;
  /** `partly`: some tasks are not reached, or large packets are lost. */
  readonly reached: 'yes' | 'partly' | 'no';
  readonly hops: readonly Hop[];
  readonly causes: readonly Problem[];
  /** Drift that was repaired recently. */
  readonly notes: readonly string[];
}
