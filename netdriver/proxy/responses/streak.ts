/** A streak survives while over three quarters of the requests fail. */
const SUCCESS_WEIGHT = 3;
const REGRESSIONS_MAX = 50;

/** The latest responses of a route, by which a deploy is judged before the rates of a minute follow. */
export class Streak {
  /** Failures of requests like those that once worked, less the successes of other requests. */
  regressions = 0;
  successes = 0;
  beganAt = 0;
  failedAt = Number.NEGATIVE_INFINITY;
  readonly #failing = new Set<string>();

  /** A static page says little about the backend, so only a request like a failed one ends the streak at once. */
  succeed(family: () => string): void {
    this.successes++;
    if (this.regressions === 0) return;
    this.regressions = this.#failing.has(family())
      ? 0
      : Math.max(0, this.regressions - SUCCESS_WEIGHT);
    if (this.regressions === 0) this.#failing.clear();
  }

  /** `family` is undefined unless such requests have worked. */
  fail(family: string | undefined, now: number): void {
    this.successes = 0;
    this.failedAt = now;
    if (family === undefined) return;
    if (this.regressions === 0) this.beganAt = now;
    this.regressions = Math.min(this.regressions + 1, REGRESSIONS_MAX);
    if (this.#failing.size < REGRESSIONS_MAX) this.#failing.add(family);
  }
}
