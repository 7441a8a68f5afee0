import { invalid } from '../../../common/base/errors.ts';
import { parseDurationNs } from '../../../common/formats/duration.ts';
import { REQUEST_LIMITS } from '../../../common/limits/http.ts';
import { checkLimit } from '../../../common/limits/limit.ts';

/**
 * A point in time as clients write it: Unix seconds with or without a fraction, RFC 3339, or a
 * duration before `now` (10m, 1h30m). Milliseconds since the epoch; undefined for '' and '0'.
 */
export function parseTime(text: string, now: number): number | undefined {
  if (text === '' || text === '0') return undefined;
  checkLimit(REQUEST_LIMITS.time, 'since or until', text.length);
  // Multiplying by 1000 can miss the exact millisecond, which filters compare with.
  if (/^-?\d+(\.\d+)?$/.test(text)) return clamped(Number(`${text}e3`));
  const duration = parseDurationNs(text);
  if (duration !== undefined) return clamped(now - duration / 1e6);
  const date = /^\d{4}-\d{2}-\d{2}/.test(text) ? Date.parse(text) : Number.NaN;
  if (Number.isNaN(date)) throw invalid(`failed to parse value as time or duration: "${text}"`);
  return date;
}

export const ZERO_TIME = '0001-01-01T00:00:00Z';
const EARLIEST = Date.parse(ZERO_TIME);
const LATEST = Date.parse('9999-12-31T23:59:59Z');

/** To the range of RFC 3339 and protobuf timestamps; a time beyond it selects the same. */
function clamped(time: number): number {
  return Math.min(Math.max(time, EARLIEST), LATEST);
}

/** RFC 3339 as Go prints it: no trailing zeros in the fraction. */
export function rfc3339(time: Date | number | undefined): string {
  if (time === undefined) return ZERO_TIME;
  const date = new Date(time);
  const year = date.getUTCFullYear();
  // `toISOString` takes several times as long, and a list has up to five times per item.
  if (!(year >= 1000 && year <= 9999)) return date.toISOString().replace(/\.?0+Z$/, 'Z');
  const day = `${year}-${twoDigits(date.getUTCMonth() + 1)}-${twoDigits(date.getUTCDate())}`;
  const minute = `${twoDigits(date.getUTCHours())}:${twoDigits(date.getUTCMinutes())}`;
  return `${day}T${minute}:${twoDigits(date.getUTCSeconds())}${fractionOf(date.getUTCMilliseconds())}Z`;
}

function twoDigits(value: number): string {
  return value < 10 ? `0${value}` : `${value}`;
}

function fractionOf(milliseconds: number): string {
  if (milliseconds % 100 === 0) return milliseconds === 0 ? '' : `.${milliseconds / 100}`;
  if (milliseconds % 10 === 0) return `.${twoDigits(milliseconds / 10)}`;
  return `.${Math.floor(milliseconds / 100)}${twoDigits(milliseconds % 100)}`;
}
