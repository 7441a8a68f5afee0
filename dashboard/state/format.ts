// Display text for numbers, times and names.
import type { EndpointPort } from '../../common/api/docker/objects.ts';

const TIME_UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
] as const;

/** In the largest unit that fits: `45 s`, `3 min`, `2 d`. */
export function shortDuration(ms: number): string {
  const [unit, size] = TIME_UNITS.find(([, size]) => ms >= size) ?? ['s', 1000];
  return `${Math.floor(Math.max(0, ms) / size)} ${unit}`;
}

/** `3 min ago`, `in 2 h`. A few seconds either way are `just now`, since clocks differ. */
export function relativeTime(atMs: number, nowMs: number): string {
  const elapsed = nowMs - atMs;
  if (Math.abs(elapsed) < 5000) return 'just now';
  return elapsed > 0 ? `${shortDuration(elapsed)} ago` : `in ${shortDuration(-elapsed)}`;
}

export function percent(fraction: number): string {
  return `${(fraction * 100).toFixed(fraction > 0 && fraction < 0.1 ? 1 : 0)}%`;
}

export function plural(count: number, noun: string): string {
  return `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;
}

export function withoutDigest(image: string): string {
  return image.replace(/@sha256:[0-9a-f]+$/, '');
}

/** Natural order: `web.2` before `web.10`. */
export const compareNames = new Intl.Collator('en', { numeric: true }).compare;

/** `8080→80/tcp`. */
export function portText({ PublishedPort, TargetPort, Protocol, Allow }: EndpointPort): string {
  return `${PublishedPort || '*'}→${TargetPort}/${Protocol}${Allow ? ' (restricted)' : ''}`;
}

export function cpuText(cpus: number): string {
  return `${Number(cpus.toFixed(2))} CPU`;
}

/** One `key=value` per line. */
export function labelsText(labels: Readonly<Record<string, string>> = {}): string {
  return Object.entries(labels)
    .map(([key, value]) => `${key}=${value}`)
    .join('\n');
}
