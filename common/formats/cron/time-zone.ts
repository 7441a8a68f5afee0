import { invalid } from '../../base/errors.ts';

/** A zone's offset from UTC at a time, in milliseconds. */
export type OffsetAt = (time: number) => number;

/** Creating a formatter is slow, and schedules are parsed for every decision. */
const formatters = new Map<string, Intl.DateTimeFormat>();

/** Throws SWM_INVALID_ARGUMENT for an unknown zone. */
export function offsetsOf(timeZone: string): OffsetAt {
  if (timeZone === 'UTC') return () => 0;
  const key = timeZone.toLowerCase();
  const formatter = formatters.get(key) ?? newFormatter(timeZone);
  formatters.set(key, formatter);
  return (time) => {
    const [, sign, hours, minutes] = /GMT([+-])(\d\d):(\d\d)/.exec(formatter.format(time)) ?? [];
    return sign ? (sign === '-' ? -60_000 : 60_000) * (60 * Number(hours) + Number(minutes)) : 0;
  };
}

/** Time zone databases differ between Node.js versions. */
export function isKnownTimeZone(timeZone: string): boolean {
  try {
    offsetsOf(timeZone);
    return true;
  } catch {
    return false;
  }
}

/** The first second in (`after`, `until`] that has the offset of `until`. Both are whole seconds. */
export function transitionIn(offsetAt: OffsetAt, after: number, until: number): number {
  const offset = offsetAt(until);
  let [low, high] = [after, until];
  while (high - low > 1_000) {
    const middle = low + Math.floor((high - low) / 2_000) * 1_000;
    if (offsetAt(middle) === offset) high = middle;
    else low = middle;
  }
  return high;
}

function newFormatter(timeZone: string): Intl.DateTimeFormat {
  try {
    return new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
  } catch {
    throw invalid(
      `unknown time zone "${timeZone}"`,
      'Use an IANA name, such as Europe/Berlin or America/New_York, or UTC.',
    );
  }
}
