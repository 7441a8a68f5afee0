import { humanDuration } from '../../common/formats/units.ts';

export function ago(timestamp: string | number, now: number): string {
  const then = typeof timestamp === 'number' ? timestamp : Date.parse(timestamp);
  return `${humanDuration(Math.max(0, now - then))} ago`;
}

/** As Docker's JSON has times: 2026-11-22 01:25:30 +0000 UTC. */
export function plainTime(seconds: number): string {
  const text = new Date(seconds * 1_000).toISOString();
  return `${text.slice(0, 10)} ${text.slice(11, 19)} +0000 UTC`;
}

/** Sorts web-2 before web-10. A collator of `Intl` would take longer to load than all else that a list does. */
export function naturalCompare(a: string, b: string): number {
  const [left, right] = [partsOf(a), partsOf(b)];
  for (const [i, part] of left.entries()) {
    const other = right[i];
    if (other === undefined) return 1;
    if (part === other) continue;
    const difference = Number(part) - Number(other);
    if (difference) return difference;
    return part < other ? -1 : 1;
  }
  return left.length - right.length;
}

function partsOf(text: string): string[] {
  return text.match(/\d+|\D+/g) ?? [];
}

export function ellipsis(text: string, length: number): string {
  return text.length <= length ? text : `${text.slice(0, length - 1)}…`;
}

/** The 12 characters of an ID that lists show. */
export function shortId(id: string): string {
  return id.replace(/^sha256:/, '').slice(0, 12);
}

/** `a=1,b=2` */
export function labelsText(labels: Readonly<Record<string, string>> | null | undefined): string {
  return Object.entries(labels ?? {})
    .map(([key, value]) => `${key}=${value}`)
    .join(',');
}
