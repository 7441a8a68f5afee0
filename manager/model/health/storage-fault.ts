/** Why a manager does not commit every write. */
export interface StorageFault {
  /**
   * `refusing`: its disk is full, and as the leader it refuses new work. `suspended`: it also records
   * no task or node states. `stopped`: Raft has stopped, for any reason.
   */
  readonly stage: 'refusing' | 'suspended' | 'stopped';
  /** The error, in one line. */
  readonly cause: string;
  /** The remedy for `stopped`. */
  readonly hint?: string | undefined;
  /** Milliseconds since the epoch. */
  readonly since?: number | undefined;
}
