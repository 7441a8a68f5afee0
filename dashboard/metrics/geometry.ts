// The geometry of a plot. One unit of x is one step, and y runs from 0 at the top to `HEIGHT`.
import type { Values, VersionSeries } from '../../common/api/workloads/service-metrics.ts';

export const HEIGHT = 100;

export function peakOf(values: Values): number | undefined {
  const known = values.filter((value) => value !== null);
  return known.length > 0 ? Math.max(...known) : undefined;
}

/** The least of 1, 2 or 5 times a power of ten that covers `peak`, which must be positive. */
export function axisTop(peak: number): number {
  const power = 10 ** Math.floor(Math.log10(peak));
  return power * ([1, 2, 5].find((factor) => factor * power >= peak) ?? 10);
}

/** A staircase, since each value covers a step. It is interrupted where a value is unknown. */
export function linePath(values: Values, top: number): string {
  const segments = values.map((value, x) => {
    if (value === null) return '';
    const y = (HEIGHT * (1 - value / top)).toFixed(1);
    return `${typeof values[x - 1] === 'number' ? 'V' : `M${x},`}${y}h1`;
  });
  return segments.join('');
}

/** Covers the steps in which no line has a value. */
export function gapPath(lines: readonly Values[]): string {
  const isGap = (x: number) => lines.every((values) => values[x] === null);
  const edges = (lines[0] ?? []).map((_, x) => {
    if (!isGap(x)) return '';
    return (isGap(x - 1) ? '' : `M${x},0V${HEIGHT}`) + (isGap(x + 1) ? '' : `H${x + 1}V0Z`);
  });
  return edges.join('');
}

/** A fraction of the requests, which makes versions with different shares comparable. */
export function errorRatios({
  Requests,
  Errors,
}: Pick<VersionSeries, 'Requests' | 'Errors'>): Values {
  return Requests.map((requests, x) =>
    requests ? Math.min(1, (Errors[x] ?? 0) / requests) : null,
  );
}
