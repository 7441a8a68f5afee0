// Parsers for the values of a route's options.

import { booleanOf } from '../../base/boolean.ts';
import { invalid, type SwarmError } from '../../base/errors.ts';
import { parseDurationNs } from '../../formats/duration.ts';
import { parseSize } from '../../formats/units.ts';
import { checkLimit, type Limit } from '../../limits/limit.ts';
import { ROUTE_LIMITS } from '../../limits/routes.ts';
import { formatSubnet, parseIp, parseSubnet, subnetAt } from '../../net/cidr.ts';
import { isPort } from '../../net/port.ts';
import { quoted } from './address.ts';

const DAY_MS = 86_400_000;
/** `sticky` would take these for the name of its cookie. */
const NEGATIONS = /^(none|null|never|disabled?)$/i;

export function expected(key: string, value: string, form: string): SwarmError {
  return invalid(`${key} must be ${form}, not ${quoted(value)}`);
}

export function portOf(value: string): number {
  const port = /^\d{1,5}$/.test(value) ? Number(value) : 0;
  if (!isPort(port)) throw expected('port', value, 'a number from 1 to 65535');
  return port;
}

export function oneOf(key: string, value: string, words: readonly string[]): string {
  const word = value.toLowerCase();
  if (!words.includes(word)) throw expected(key, value, `one of ${words.join(', ')}`);
  return word;
}

/** An option without a value is on. Undefined if the value is not a boolean. */
export function switchOf(value: string): boolean | undefined {
  return value === '' || (!NEGATIONS.test(value) && booleanOf(value));
}

export function flagOf(key: string, value: string): boolean {
  const isOn = switchOf(value);
  if (isOn === undefined) throw expected(key, value, 'true or false');
  return isOn;
}

export function millisecondsOf(key: string, value: string, limit: Limit): number {
  const ms = /^\d+d$/.test(value)
    ? Number.parseInt(value, 10) * DAY_MS
    : Math.round((parseDurationNs(value) ?? 0) / 1e6);
  if (ms < 1) throw expected(key, value, 'a positive duration such as 30s, 2h or 7d');
  checkLimit(limit, key, ms / 1_000);
  return ms;
}

export function bodyBytesOf(value: string): number {
  const bytes = parseSize(value);
  if (!bytes) throw expected('max-body', value, 'a positive size such as 10m');
  checkLimit(ROUTE_LIMITS.body, 'max-body', bytes);
  return bytes;
}

export function cookieNameOf(value: string): string {
  checkLimit(ROUTE_LIMITS.cookie, 'sticky', value.length);
  if (/^\w[\w.-]*$/.test(value)) return value;
  throw expected('sticky', value, 'a cookie name of letters, digits, "_", "." and "-"');
}

/** An address or a subnet, as a CIDR without host bits. */
export function sourceRangeOf(key: string, value: string): string {
  const ip = parseIp(value);
  const subnet = ip ? subnetAt(ip, ip.family === 4 ? 32 : 128) : parseSubnet(value);
  if (subnet && !value.includes('%')) return formatSubnet(subnet);
  throw expected(key, value, 'an address or a range such as 10.0.0.0/8');
}

export function secretNameOf(key: string, value: string): string {
  if (/^[a-zA-Z0-9][\w.-]{0,254}$/.test(value)) return value;
  // The value may be a password, so the error does not quote it.
  throw invalid(
    `${key} must be the name of a secret`,
    'Create one with "swarmctl secret create NAME FILE".',
  );
}
