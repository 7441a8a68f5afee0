import type { Clock, Timer } from '../../../common/async/clock.ts';
import type { Random } from '../../../common/base/random.ts';

export interface FailoverComponents {
  readonly clock: Clock;
  readonly random: Random;
}

export interface FailoverInit {
  readonly selfId: number;
  readonly leaderId: () => number;
  readonly voters: () => readonly number[];
  readonly forgetLeader: () => void;
  readonly campaign: () => void;
}

/** Long enough for every follower to detect the leader's exit by itself. */
const FIRST_MS = 20;
/** Delay between two followers' campaigns, to avoid split votes. */
const STEP_MS = 150;
const JITTER_MS = 20;

/**
 * Replaces a leader whose process has exited, without waiting for the election timeout. When its
 * host refuses connections, the followers forget the leader and campaign in id order. A false alarm
 * is harmless: pre-vote (Raft thesis 9.6) succeeds only if a majority has forgotten the leader too,
 * so it does not disturb a healthy leader.
 */
export class Failover {
  readonly #components: FailoverComponents;
  readonly #init: FailoverInit;
  #timer: Timer | undefined;

  constructor(components: FailoverComponents, init: FailoverInit) {
    this.#components = components;
    this.#init = init;
  }

  /** The peer's host refused a connection. */
  refused(raftId: number): void {
    const { selfId, leaderId, voters, forgetLeader } = this.#init;
    if (raftId !== leaderId() || raftId === selfId) return;
    const candidates = voters().filter((id) => id !== raftId);
    const rank = candidates.indexOf(selfId);
    if (rank < 0) return;
    forgetLeader();
    const { clock, random } = this.#components;
    const delay = FIRST_MS + rank * STEP_MS + random.float() * JITTER_MS;
    this.#timer?.cancel();
    this.#timer = clock.setTimer(delay, () => {
      if (leaderId() === 0) this.#init.campaign();
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }
}
