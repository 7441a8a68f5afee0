/** The latest responses of a route, by which a deploy is judged before the rates of a minute follow. */
export class Streak {
  /** Failures in a row of requests like those that once worked. */
  regressions = 0;
  successes = 0;
  beganAt = 0;
  failedAt = Number.NEGATIVE_INFINITY;

  succeed(): void {
    this.regressions = 0;
    this.successes++;
  }

  fail(hasWorked: boolean, now: number): void {
    if (hasWorked && this.regressions++ === 0) this.beganAt = now;
    this.successes = 0;
    this.failedAt = now;
  }
}
