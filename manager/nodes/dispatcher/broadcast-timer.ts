import type { Clock, Timer } from '../../../common/async/clock.ts';
import {
  JOIN_BROADCAST_MAX_MS,
  JOIN_BROADCAST_MS_PER_SESSION,
  SHARED_BATCH_MAX_MS,
  SHARED_BATCH_MS,
} from './constants.ts';

/** Batches the changes that all sessions must be told: the more sessions, the longer. */
export class BroadcastTimer {
  readonly #clock: Clock;
  readonly #broadcast: () => void;
  #pending: { readonly timer: Timer; readonly at: number } | undefined;
  #lastAt = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, broadcast: () => void) {
    this.#clock = clock;
    this.#broadcast = broadcast;
  }

  /** Joins come in bursts and revoke nothing, so they also keep a distance from the last broadcast. */
  schedule(sessions: number, isJoin: boolean): void {
    const now = this.#clock.monotonic();
    const batchMs = Math.min(SHARED_BATCH_MAX_MS, Math.max(SHARED_BATCH_MS, sessions));
    const gapMs = Math.min(JOIN_BROADCAST_MAX_MS, JOIN_BROADCAST_MS_PER_SESSION * sessions);
    const at = Math.max(now + batchMs, isJoin ? this.#lastAt + gapMs : now);
    if (this.#pending && this.#pending.at <= at) return;
    this.cancel();
    const timer = this.#clock.setTimer(at - now, () => {
      this.#pending = undefined;
      this.#lastAt = this.#clock.monotonic();
      this.#broadcast();
    });
    this.#pending = { timer, at };
  }

  cancel(): void {
    this.#pending?.timer.cancel();
    this.#pending = undefined;
  }
}
