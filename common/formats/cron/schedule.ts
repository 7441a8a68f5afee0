import { Cron } from 'croner';
import { errorMessage, invalid, type SwarmError } from '../../base/errors.ts';
import { type DayRule, dependsOnDayRule, fieldsOf } from './day-rule.ts';
import { type OffsetAt, offsetsOf, transitionIn } from './time-zone.ts';

const SYNTAX =
  'Use five fields (minute, hour, day of month, month, day of week) as in "30 2 * * *", six with seconds first, or @hourly, @daily, @weekly, @monthly or @yearly.';

const DAY_MS = 86_400_000;
/** Bounds the search for a schedule whose every match falls into a skipped hour. */
const STEPS_MAX = 24;
/** A time with today's daylight saving rules. */
const REFERENCE_TIME = Date.UTC(2026, 0);

/**
 * The instants of a cron expression in a time zone, in milliseconds since the epoch. croner only matches
 * local times: given a zone, it tests each second of a skipped hour, which blocks the event loop.
 */
export class Schedule {
  readonly expression: string;
  readonly timezone: string;
  readonly #cron: Cron;
  readonly #offsetAt: OffsetAt;
  /** Names times of day, which run once even if the clocks skip or repeat them. */
  readonly #isFixedTime: boolean;

  /** Throws SWM_INVALID_ARGUMENT. */
  constructor(expression: string, timezone: string, dayRule: DayRule = 'vixie') {
    this.expression = expression;
    this.timezone = timezone;
    this.#offsetAt = offsetsOf(timezone);
    if (/^\s*(CRON_)?TZ=/.test(expression)) {
      throw this.#invalid('it includes a time zone', 'Set the time zone separately.');
    }
    // croner would read it as a single date.
    if (expression.includes(':')) throw this.#invalid('it is not a cron expression');
    const fields = fieldsOf(expression);
    this.#isFixedTime = fields[0] !== '@hourly' && !/[*/?]/.test(fields.slice(0, -3).join());
    if (fields.length !== 5 && fields.length !== 6 && !/^\s*@\w+\s*$/.test(expression)) {
      throw this.#invalid(`expected 5 or 6 fields, found ${fields.length}`);
    }
    try {
      const domAndDow = dayRule === 'vixie' && dependsOnDayRule(expression);
      this.#cron = new Cron(expression, { utcOffset: 0, domAndDow });
    } catch (error) {
      throw this.#invalid(errorMessage(error).replace(/^CronPattern: /, ''));
    }
  }

  /** The first instant strictly after `time`; Infinity if there is none. */
  next(time: number): number {
    const offsetAt = this.#offsetAt;
    let from = Math.floor(time / 1_000) * 1_000;
    let offset = offsetAt(from);
    for (let step = 0; step < STEPS_MAX; step++) {
      const local = this.#cron.nextRun(new Date(from + offset));
      if (!local) break;
      // The match is only right if the offset does not change before it.
      const match = local.getTime() - offset;
      const horizon = Math.min(match, from + DAY_MS);
      const shift = offsetAt(horizon) - offset;
      if (shift !== 0) {
        const transition = transitionIn(offsetAt, from, horizon);
        if (this.#isFixedTime && match < transition + shift) return transition;
        [from, offset] = [transition - 1_000, offset + shift];
      } else if (horizon < match) {
        from = Math.max(horizon, match - DAY_MS);
        offset = offsetAt(from);
      } else {
        const repeatedUntil = this.#isFixedTime ? this.#endOfRepeat(match) : match;
        if (repeatedUntil <= match) return match;
        from = repeatedUntil - 1_000;
      }
    }
    return Infinity;
  }

  /** The last instant in (`after`, `until`], which must hold one. Bisects, so any span is cheap. */
  last(after: number, until: number): number {
    let [low, high] = [after, until];
    while (high - low > 1_000) {
      const middle = Math.floor((low + high) / 2);
      if (this.next(middle) <= until) low = middle;
      else high = middle;
    }
    return this.next(low);
  }

  /** Throws SWM_INVALID_ARGUMENT for a date that never occurs, such as 30 February. */
  requireInstants(): void {
    if (this.next(REFERENCE_TIME) !== Infinity) return;
    throw this.#invalid('it matches no date', 'Check the day of the month against the month.');
  }

  /** If the clocks went back in the day before `time`, when they have caught up again; else `time`. */
  #endOfRepeat(time: number): number {
    const repeatedMs = this.#offsetAt(time - DAY_MS) - this.#offsetAt(time);
    return repeatedMs > 0 ? transitionIn(this.#offsetAt, time - DAY_MS, time) + repeatedMs : time;
  }

  #invalid(reason: string, hint = SYNTAX): SwarmError {
    const message = `invalid schedule "${this.expression}": ${reason}`;
    return invalid(message, hint);
  }
}
