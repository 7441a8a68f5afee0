import { type Clock, type Timer, untilNextTick } from '../../../common/async/clock.ts';

export interface TickerInit {
  readonly tickMs: number;
  /** Called with the number of ticks that have passed. */
  readonly tick: (count: number) => void;
  /** Whether peers depend on this manager's ticks: true for the leader, which sends heartbeats. */
  readonly isUrgent: () => boolean;
  /**
   * The longest wait, in ticks. A follower may wait that long after a silence of one tick less, so
   * the sum must stay below the election timeout.
   */
  readonly rest: () => number;
}

/**
 * Counts ticks of `tickMs` of monotonic time. Idle ticks set no timer: they are counted with the
 * next tick, or when a message wakes the process anyway. A follower's timer shares its wake-up with
 * the other idle timers, and messages do not move it: Node.js wakes up for a cancelled timer too.
 *
 * Time during which the process was stalled is not counted. The heartbeats of that time are still
 * in the sockets, and an election timer that ignored them would depose a healthy leader. For the
 * same reason, a late tick waits until the sockets are read.
 */
export class Ticker {
  readonly #clock: Clock;
  readonly #init: TickerInit;
  #timer: Timer | undefined;
  /** The time of the last counted tick, and the number of ticks that the timer waits for. */
  #last = 0;
  #waitsFor = 1;
  /** Ticks counted since the leader's last message. */
  #silentFor = Number.POSITIVE_INFINITY;

  constructor(components: { readonly clock: Clock }, init: TickerInit) {
    this.#clock = components.clock;
    this.#init = init;
  }

  /** Aligns ticks with the other idle timers of the process. */
  start(): void {
    const { tickMs } = this.#init;
    this.#last = this.#clock.monotonic() + untilNextTick(this.#clock, tickMs) - tickMs;
    this.#waitFor(1);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Call before handling a peer's message, which may reset the election timer. */
  wake(isFromLeader: boolean): void {
    const { isUrgent, rest, tick, tickMs } = this.#init;
    const passed = this.#passed();
    // A late timer is about to fire and handles the delay itself.
    if (!this.#timer || passed > this.#waitsFor || isUrgent()) return;
    this.#silentFor = isFromLeader ? 0 : this.#silentFor + passed;
    this.#last += passed * tickMs;
    this.#waitsFor -= passed;
    const ticks = rest();
    if (ticks < this.#waitsFor) {
      this.#timer.cancel();
      this.#waitFor(ticks);
    }
    if (passed > 0) tick(passed);
  }

  #passed(): number {
    return Math.floor((this.#clock.monotonic() - this.#last) / this.#init.tickMs);
  }

  #waitFor(ticks: number): void {
    this.#waitsFor = ticks;
    const wait = this.#last + ticks * this.#init.tickMs - this.#clock.monotonic();
    this.#timer = this.#clock.setTimer(Math.max(0, wait), () => this.#fire());
  }

  #fire(): void {
    const { isUrgent, rest, tickMs } = this.#init;
    const due = this.#waitsFor;
    // Timers may fire a little early.
    const passed = Math.max(due, this.#passed());
    this.#last += passed * tickMs;
    this.#silentFor += passed;
    const urgent = isUrgent();
    this.#waitFor(urgent ? rest() : this.#followerWait());
    if (passed === due || urgent) this.#tick(due);
    else setImmediate(() => this.#tick(1));
  }

  #followerWait(): number {
    const ticks = this.#init.rest();
    // The heartbeat is overdue, so any further tick may start an election.
    if (this.#silentFor >= ticks) return 1;
    return ticks - (Math.round(this.#last / this.#init.tickMs) % ticks);
  }

  #tick(count: number): void {
    if (this.#timer && count > 0) this.#init.tick(count);
  }
}
