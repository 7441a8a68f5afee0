import { type Clock, type Timer, untilNextTick } from '../../../common/async/clock.ts';

export interface TickerInit {
  readonly tickMs: number;
  /** Called with the number of ticks that have passed. */
  readonly tick: (count: number) => void;
  /** Whether others wait for what this manager does at a tick: its heartbeats, if it leads. */
  readonly isUrgent: () => boolean;
  /** How many ticks may pass until the next one at which anything is to be done. */
  readonly rest: () => number;
}

/**
 * Counts ticks of `tickMs` of monotonic time. Those at which nothing is to be done are not waited for, but
 * counted with the next one, or when a message wakes this process up anyway.
 *
 * Time in which this process did not run is forgotten. The heartbeats of that time wait in the sockets, and
 * an election timer that ran on without them would depose a leader that is well. For the same reason a late
 * tick waits until they are read.
 */
export class Ticker {
  readonly #clock: Clock;
  readonly #init: TickerInit;
  #timer: Timer | undefined;
  /** When the last tick was that is counted, and how many are waited for. */
  #last = 0;
  #waitsFor = 1;

  constructor(components: { readonly clock: Clock }, init: TickerInit) {
    this.#clock = components.clock;
    this.#init = init;
  }

  /** Ticks fall on the beats of what else goes on at rest. */
  start(): void {
    const { tickMs } = this.#init;
    this.#last = this.#clock.monotonic() + untilNextTick(this.#clock, tickMs) - tickMs;
    this.#waitFor(1);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** To be called before a message of a peer is handled: from it on, time may count anew. */
  wake(): void {
    const { isUrgent, rest, tick, tickMs } = this.#init;
    const passed = this.#passed();
    // When it is late the timer is about to fire, and knows what to do.
    if (!this.#timer || passed > this.#waitsFor || isUrgent()) return;
    const ticks = rest();
    if (passed === 0 && ticks === this.#waitsFor) return;
    this.#timer.cancel();
    this.#last += passed * tickMs;
    this.#waitFor(ticks);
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
    const urgent = isUrgent();
    // Nobody has called for as long as all is well: from now on each tick may be the one that decides.
    this.#waitFor(urgent ? rest() : 1);
    if (passed === due || urgent) this.#tick(due);
    else setImmediate(() => this.#tick(1));
  }

  #tick(count: number): void {
    if (this.#timer) this.#init.tick(count);
  }
}
