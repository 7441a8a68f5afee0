import type { Clock } from '../../../../common/async/clock.ts';
import { Semaphore } from '../../../../common/async/semaphore.ts';
import { ROUTE_LIMITS } from '../../../../common/limits/routes.ts';

const STARTING_ORDERS = 5;
const STARTING_MS = 1_000;

/** Starts a few orders at a time. A slow one soon counts only against the much larger total. */
export class OrderSlots {
  readonly #clock: Clock;
  readonly #total = new Semaphore(ROUTE_LIMITS.acmeOrders.max);
  readonly #starting = new Semaphore(STARTING_ORDERS);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async run(signal: AbortSignal, order: () => Promise<void>): Promise<void> {
    const releaseTotal = await this.#total.acquire(signal);
    try {
      const release = await this.#starting.acquire(signal);
      const timer = this.#clock.setTimer(STARTING_MS, release);
      await order().finally(() => {
        timer.cancel();
        release();
      });
    } finally {
      releaseTotal();
    }
  }
}
