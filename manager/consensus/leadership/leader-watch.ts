import type { Clock } from '../../../common/async/clock.ts';

/** An election may take up to two election timeouts; only then is the leader missing. */
const MISSED_ELECTIONS = 2;
/**
 * Base election timeouts after which callers stop waiting for a leader. Elections normally end much
 * sooner, but CPU-starved managers need longer.
 */
const LEADER_WAIT_ELECTIONS = 15;

export interface LeaderWatchInit {
  readonly baseElectionMs: number;
  /** Scaled to the size of the swarm. */
  readonly electionMs: () => number;
}

/** Tracks how long there has been no leader. */
export class LeaderWatch {
  readonly #clock: Clock;
  readonly #init: LeaderWatchInit;
  #since: number | undefined;

  constructor(components: { readonly clock: Clock }, init: LeaderWatchInit) {
    this.#clock = components.clock;
    this.#init = init;
    this.#since = this.#clock.monotonic();
  }

  set(leaderId: number): void {
    if (leaderId !== 0) this.#since = undefined;
    else this.#since ??= this.#clock.monotonic();
  }

  /** True after more time without a leader than an election takes. */
  get isLeaderless(): boolean {
    return this.#leaderlessMs > MISSED_ELECTIONS * this.#init.electionMs();
  }

  /** Remaining time to wait for a leader; 0 once the wait has timed out. */
  get nextLeaderMs(): number {
    return Math.max(0, LEADER_WAIT_ELECTIONS * this.#init.baseElectionMs - this.#leaderlessMs);
  }

  get #leaderlessMs(): number {
    return this.#since === undefined ? 0 : this.#clock.monotonic() - this.#since;
  }
}
