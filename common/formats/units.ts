// Durations and sizes as Docker prints them.

/** The smallest limit or reservation of a task. */
export const MIN_NANO_CPUS = 1e6;
export const MIN_MEMORY_BYTES = 4 * 1024 * 1024;

/** "Less than a second", "5 seconds", "About a minute", "3 minutes", "About an hour", "2 days", … */
export function humanDuration(ms: number): string {
  const seconds = Math.floor(ms / 1000);
  if (seconds < 1) return 'Less than a second';
  if (seconds === 1) return '1 second';
  if (seconds < 60) return `${seconds} seconds`;
  if (seconds < 120) return 'About a minute';
  if (seconds < 3600) return `${Math.floor(seconds / 60)} minutes`;
  const hours = Math.round(seconds / 3600);
  if (hours === 1) return 'About an hour';
  if (hours < 48) return `${hours} hours`;
  if (hours < 24 * 7 * 2) return `${Math.floor(hours / 24)} days`;
  if (hours < 24 * 30 * 2) return `${Math.floor(hours / 24 / 7)} weeks`;
  if (hours < 24 * 365 * 2) return `${Math.floor(hours / 24 / 30)} months`;
  return `${Math.floor(seconds / 3600 / 24 / 365)} years`;
}

const DECIMAL = ['B', 'kB', 'MB', 'GB', 'TB', 'PB'];
const BINARY = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];

/** In powers of 1000, with at most `digits` significant digits: 4.86MB. */
export function humanSize(bytes: number, digits = 3): string {
  const [value, unit] = scale(bytes, 1000, DECIMAL);
  return `${Number(value.toPrecision(digits))}${unit}`;
}

/** In powers of 1024, with at most `digits` significant digits: 7.629GiB. */
export function binarySize(bytes: number, digits = 4): string {
  const [value, unit] = scale(bytes, 1024, BINARY);
  return `${Number(value.toPrecision(digits))}${unit}`;
}

/** In powers of 1024, with a space and at most two decimals: 7.63 GiB. */
export function spacedBinarySize(bytes: number): string {
  const [value, unit] = scale(bytes, 1024, BINARY);
  return `${Math.round(value * 100) / 100} ${unit}`;
}

/** In the largest unit that loses nothing, so that `parseSize` reads it back: 1536 MiB. */
export function exactSize(bytes: number): string {
  const power = BINARY.findLastIndex((_, n) => n === 0 || (bytes > 0 && bytes % 1024 ** n === 0));
  return `${bytes / 1024 ** power} ${BINARY[power]}`;
}

function scale(bytes: number, base: number, units: readonly string[]): [number, string] {
  let value = bytes;
  let unit = 0;
  while (Math.abs(value) >= base && unit < units.length - 1) {
    value /= base;
    unit += 1;
  }
  return [value, units[unit] ?? ''];
}

/** Bytes of a size such as 512, 1.5m or 10MiB, in powers of 1024; undefined if `text` is no size. */
export function parseSize(text: string): number | undefined {
  const [, number, unit] = /^(\d+(?:\.\d+)?)\s*([bkmgtp]?)(?:i?b)?$/i.exec(text) ?? [];
  if (number === undefined) return undefined;
  return Math.floor(Number(number) * 1024 ** 'bkmgtp'.indexOf((unit || 'b').toLowerCase()));
}
