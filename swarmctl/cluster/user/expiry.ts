import { InvalidArgumentError } from 'commander';
import { parseDurationNs } from '../../../common/formats/duration.ts';

const DAY_MS = 86_400_000;

/** `--expires` as an RFC 3339 time; '' for `never`. */
export function parseExpiry(value: string): string {
  if (value === 'never') return '';
  const days = /^(\d+)d$/.exec(value)?.[1];
  const ms = days ? Number(days) * DAY_MS : (parseDurationNs(value) ?? 0) / 1e6;
  const time = new Date(Date.now() + ms);
  if (ms > 0 && time.getUTCFullYear() < 10_000) return time.toISOString();
  throw new InvalidArgumentError('Use a duration such as 90d or 12h, or "never".');
}

export function describeExpiry(expiresAt: string | undefined): string {
  if (!expiresAt) return 'never';
  const time = `${expiresAt.slice(0, 10)} ${expiresAt.slice(11, 16)} UTC`;
  return Date.parse(expiresAt) > Date.now() ? time : `${time} (expired)`;
}
