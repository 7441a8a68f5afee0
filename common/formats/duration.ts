import type { Duration } from '../../proto/gen/google/protobuf/duration.ts';
import { bigIntOf, exactInteger, isLargeInteger } from './json/large-integer.ts';

const NANOS_PER_SECOND = 1e9;

/** Milliseconds of a protobuf duration, or `fallback` (milliseconds) when it is not set. */
export function durationMs(duration: Duration | undefined, fallback: number): number {
  return duration ? duration.seconds * 1000 + duration.nanos / 1e6 : fallback;
}

export function msToDuration(ms: number): Duration {
  const seconds = Math.floor(ms / 1000);
  return { seconds, nanos: Math.round((ms - seconds * 1000) * 1e6) };
}

/** From the Docker API's integer nanoseconds. */
export function nsToDuration(ns: number): Duration {
  if (isLargeInteger(ns) || ns > Number.MAX_SAFE_INTEGER) {
    const [exact, second] = [bigIntOf(ns), BigInt(NANOS_PER_SECOND)];
    return { seconds: Number(exact / second), nanos: Number(exact % second) };
  }
  const seconds = Math.floor(ns / NANOS_PER_SECOND);
  return { seconds, nanos: Math.round(ns - seconds * NANOS_PER_SECOND) };
}

/** To the Docker API's integer nanoseconds. */
export function durationNs(duration: Duration): number {
  const ns = duration.seconds * NANOS_PER_SECOND + duration.nanos;
  if (Math.abs(ns) <= Number.MAX_SAFE_INTEGER) return ns;
  return exactInteger(BigInt(duration.seconds) * BigInt(NANOS_PER_SECOND) + BigInt(duration.nanos));
}

const UNIT_NS: Readonly<Record<string, number>> = {
  ns: 1,
  us: 1e3,
  µs: 1e3,
  ms: 1e6,
  s: 1e9,
  m: 60e9,
  h: 3600e9,
};

/** Milliseconds as Go prints a duration of at least 1 ms: 50ms, 1.5s, 1m30s. */
export function formatDuration(ms: number): string {
  if (ms < 1_000) return `${ms}ms`;
  const seconds = `${(ms % 60_000) / 1_000}s`;
  if (ms < 60_000) return seconds;
  const hours = Math.floor(ms / 3_600_000);
  return `${hours > 0 ? `${hours}h` : ''}${Math.floor(ms / 60_000) % 60}m${seconds}`;
}

/** Go's notation (300ms, 1.5h, 2h45m) in nanoseconds; undefined when `text` is none. */
export function parseDurationNs(text: string): number | undefined {
  if (!/^(\d+(\.\d+)?(ns|us|\u00b5s|ms|s|m|h))+$/.test(text)) return undefined;
  const parts = [...text.matchAll(/(\d+(?:\.\d+)?)(ns|us|\u00b5s|ms|s|m|h)/g)];
  return parts.reduce((sum, [, n, unit]) => sum + Number(n) * (UNIT_NS[unit as string] ?? 0), 0);
}
