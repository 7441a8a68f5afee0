import { InvalidArgumentError } from 'commander';
import { booleanOf } from '../../common/base/boolean.ts';
import { splitPair } from '../../common/base/text.ts';
import { parseDurationNs } from '../../common/formats/duration.ts';
import { parseSize } from '../../common/formats/units.ts';

/** For options that may be given several times. */
export const collect = (value: string, before: readonly string[] = []): string[] => [
  ...before,
  value,
];

/** For options that may be given several times, and whose values are parsed, each to one item or several. */
export const collectParsed =
  <T>(parse: (text: string) => T | T[]) =>
  (value: string, before: readonly T[] = []): T[] =>
    before.concat(parse(value));

/** Like pflag's slices: repeatable, and each value is a comma-separated list. */
export const collectCsv = collectParsed(splitCsv);

/** Quotes around a field protect its commas. Empty fields are dropped. */
export function splitCsv(text: string): string[] {
  const fields = text.match(/(?:"(?:[^"]|"")*"|[^,])+/g) ?? [];
  return fields.map((field) =>
    field.startsWith('"') ? field.slice(1, -1).replace(/""/g, '"') : field,
  );
}

export function parseInteger(value: string): number {
  const number = Number(value);
  if (value.trim() !== '' && Number.isInteger(number)) return number;
  throw new InvalidArgumentError(`"${value}" is not an integer.`);
}

export function parseCount(value: string): number {
  const number = parseInteger(value);
  if (number >= 0) return number;
  throw new InvalidArgumentError(`"${value}" must not be negative.`);
}

export function parseBoolean(value: string): boolean {
  const parsed = booleanOf(value);
  if (parsed !== undefined) return parsed;
  throw new InvalidArgumentError(`"${value}" is not true or false.`);
}

/** File permission bits: 644, 0644 or 0o644. */
export function parseFileMode(value: string): number {
  const [, digits] = /^(?:0o|0)?([0-7]{1,4})$/.exec(value.trim()) ?? [];
  if (digits) return Number.parseInt(digits, 8);
  throw new InvalidArgumentError(`mode "${value}" is not octal, such as 0440.`);
}

export function parseDecimal(value: string): number {
  const number = Number(value);
  if (value.trim() !== '' && Number.isFinite(number)) return number;
  throw new InvalidArgumentError(`"${value}" is not a number.`);
}

/** Go's notation (1h30m, 500ms) to nanoseconds. */
export function parseDuration(value: string): number {
  const duration = value === '0' ? 0 : parseDurationNs(value);
  if (duration !== undefined) return duration;
  throw new InvalidArgumentError(`"${value}" is not a duration such as 90s, 1m30s or 500ms.`);
}

/** 64m, 1.5g, 512kb, 100 to bytes (powers of 1024). */
export function parseBytes(value: string): number {
  const bytes = parseSize(value);
  if (bytes !== undefined) return bytes;
  throw new InvalidArgumentError(`"${value}" is not a size such as 64m or 1g.`);
}

/** Of a node. */
export function parseAvailability(value: string): string {
  if (['active', 'pause', 'drain'].includes(value)) return value;
  throw new InvalidArgumentError(`"${value}" is not active, pause or drain.`);
}

/** CPUs to the API's nano CPUs. */
export function parseCpus(value: string): number {
  return Math.round(parseDecimal(value) * 1e9);
}

/** `key=value` pairs, `key` alone is `key=`. */
export function toMap(pairs: readonly string[] | undefined): Record<string, string> {
  return Object.fromEntries((pairs ?? []).map(splitPair));
}

/** Comma-separated `key=value` as in --mount and the long --publish; quotes protect commas. */
export function parseFields(text: string): [string, string][] {
  return splitCsv(text).map((field) => {
    const [key, value] = splitPair(field);
    return [key.trim().toLowerCase(), value];
  });
}

export function filterOption(keys: string) {
  return ['-f, --filter <key=value>', `filter by ${keys}`, collect, [] as string[]] as const;
}
