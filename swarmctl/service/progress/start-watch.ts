import type { Reader } from './fallback.ts';
import { describeCause, OutcomeFollower } from './outcome.ts';
import { outcomeError } from './serving.ts';

const POLL_MS = 3_000;

/** Asks the managers why the run of a job does not start. Times are monotonic. */
export class StartWatch {
  readonly #follower: OutcomeFollower;
  #polledAt: number;

  constructor(api: Reader, serviceId: string, now: number) {
    this.#follower = new OutcomeFollower(api, { services: [serviceId] });
    this.#polledAt = now;
  }

  /** The reason, if a poll is due and finds one. Throws once a task has lacked its data for too long. */
  async check(now: number): Promise<string | undefined> {
    if (now - this.#polledAt < POLL_MS) return undefined;
    this.#polledAt = now;
    // The caller's own poll reports a daemon that stays unreachable.
    const [outcome] = await this.#follower.next(now).catch(() => []);
    if (outcome?.isFinal && outcome.reason === 'no-data') throw outcomeError(outcome);
    return outcome?.cause && describeCause(outcome);
  }
}
