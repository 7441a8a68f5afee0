import type { Clock } from '../../../common/async/clock.ts';

/** An election may take up to twice the election timeout; a leader is missed only after that. */
const MISSED_ELECTIONS = 2;
/**
 * After so many times the election timeout it is no use to wait for a leader. Elections end much sooner,
 * but managers that want for a processor need time for theirs.
 */
const LEADER_WAIT_ELECTIONS = 15;

/** How long there has been no leader. */
export class LeaderWatch {
  readonly #clock: Clock;
  readonly #electionMs: number;
  #since: number | undefined;

  constructor(components: { readonly clock: Clock }, init: { readonly electionMs: number }) {
    this.#clock = components.clock;
    this.#electionMs = init.electionMs;
    this.#since = this.#clock.monotonic();
  }

  set(leaderId: number): void {
    if (leaderId !== 0) this.#since = undefined;
    else this.#since ??= this.#clock.monotonic();
  }

  /** For longer than an election takes. */
  get isLeaderless(): boolean {
    return this.#leaderlessMs > MISSED_ELECTIONS * this.#electionMs;
  }

  /** For how much longer it is worth to wait for a leader; 0 when there has been none for long. */
  get nextLeaderMs(): number {
    return Math.max(0, LEADER_WAIT_ELECTIONS * this.#electionMs - this.#leaderlessMs);
  }

  get #leaderlessMs(): number {
    return this.#since === undefined ? 0 : this.#clock.monotonic() - this.#since;
  }
}
