import { onAbort } from '../../../../common/async/abort.ts';
import type { Clock, Timer } from '../../../../common/async/clock.ts';
import { FINDING_LIMITS } from '../../../../common/limits/findings.ts';

const INTERVAL_MS = FINDING_LIMITS.portInterval.max * 1_000;

/** Returns the delay until its next call; Infinity for the node's regular interval. */
type Poll = () => number;

/** One timer for the port checks of all tasks of a node, and none without such tasks. */
export class PortPoller {
  readonly #clock: Clock;
  readonly #dueAt = new Map<Poll, number>();
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `poll` now, and repeatedly until `signal` aborts. */
  add(poll: Poll, signal: AbortSignal): void {
    if (signal.aborted) return;
    this.#dueAt.set(poll, 0);
    onAbort(signal, () => {
      this.#dueAt.delete(poll);
      this.#schedule();
    });
    this.#run(poll);
  }

  #run(poll: Poll): void {
    const delayMs = poll();
    const now = this.#clock.monotonic();
    // Regular checks are aligned, so that an idle node wakes up once for all of them.
    const after = Math.max(now, this.#dueAt.get(poll) ?? 0);
    const regular = (Math.floor(after / INTERVAL_MS) + 1) * INTERVAL_MS;
    if (this.#dueAt.has(poll)) this.#dueAt.set(poll, Math.min(now + delayMs, regular));
    this.#schedule();
  }

  /** One check per turn of the event loop: without sock_diag, each takes milliseconds. */
  #schedule(): void {
    this.#timer?.cancel();
    if (this.#dueAt.size === 0) return;
    const [poll, at] = [...this.#dueAt].reduce((a, b) => (b[1] < a[1] ? b : a));
    const delayMs = Math.max(0, at - this.#clock.monotonic());
    this.#timer = this.#clock.setTimer(delayMs, () => this.#run(poll));
  }
}
