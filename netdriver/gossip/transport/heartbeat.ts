import { type Clock, type Timer, untilNextTick } from '../../../common/async/clock.ts';

const INTERVAL_MS = 1_000;
/** gossipsub offers a message for three heartbeats and caches it for five. */
const BEATS_AFTER_ACTIVITY = 6;
/** Without traffic, heartbeats only expire caches and backoffs. */
const IDLE_INTERVAL_MS = 10_000;

/** Schedules gossipsub's heartbeat, which visits every peer of every topic, so it slows down at rest. */
export class Heartbeat {
  readonly #clock: Clock;
  readonly #beat: () => void;
  #timer: Timer | undefined;
  #fastBeats = BEATS_AFTER_ACTIVITY;

  constructor(clock: Clock, beat: () => void) {
    this.#clock = clock;
    this.#beat = beat;
  }

  start(): void {
    this.#schedule();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  noteActivity(): void {
    const wasIdle = this.#fastBeats === 0;
    this.#fastBeats = BEATS_AFTER_ACTIVITY;
    if (wasIdle && this.#timer) this.#schedule();
  }

  #schedule(): void {
    this.#timer?.cancel();
    const intervalMs = this.#fastBeats > 0 ? INTERVAL_MS : IDLE_INTERVAL_MS;
    this.#timer = this.#clock.setTimer(untilNextTick(this.#clock, intervalMs), () => {
      this.#fastBeats = Math.max(0, this.#fastBeats - 1);
      this.#schedule();
      this.#beat();
    });
  }
}
