import { parseDuration } from './parse.ts';

const TIME = 'a timestamp (2024-01-02T13:23:37Z) or a relative time (42m)';

export const SINCE = ['--since <time>', `start at ${TIME}`] as const;
export const UNTIL = ['--until <time>', `stop at ${TIME}`] as const;

/**
 * A time for the API, in seconds since the epoch: of a date as it is written, or of a duration
 * before `now` (milliseconds). What is neither goes to the server as it is, which explains it.
 */
export function toTimestamp(text: string | undefined, now: number): string | undefined {
  if (text === undefined || text === '') return undefined;
  if (/^\d+(\.\d+)?$/.test(text)) return text;
  if (/^\d{4}-\d{2}-\d{2}/.test(text)) {
    const date = Date.parse(text);
    return Number.isNaN(date) ? text : (date / 1_000).toFixed(9);
  }
  const duration = text.replace(/^(\d+)d/, (_, days) => `${days * 24}h`);
  if (!/^[\d.]+(ns|us|µs|ms|s|m|h)/.test(duration)) return text;
  return ((now - parseDuration(duration) / 1e6) / 1_000).toFixed(9);
}
