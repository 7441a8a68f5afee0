/**
 * By how much evenly spaced samples grew in half of their time. Both the peaks and the troughs must
 * rise, which tells a leak from a sawtooth. The first quarter is warm-up, so its troughs do not count.
 */
export function growthOf(samples: readonly number[]): number {
  const part = (from: number, to: number) =>
    samples.slice(Math.floor(from * samples.length), Math.ceil(to * samples.length));
  const peaks = quantile(part(0.5, 1), 0.95) - quantile(part(0, 0.5), 0.95);
  const troughs = quantile(part(0.75, 1), 0.1) - quantile(part(0.25, 0.5), 0.1);
  return Math.min(peaks, troughs);
}

/** `tolerance` is absolute: a share of a large baseline would hide a slow leak. */
export function levelsOff(samples: readonly number[], tolerance: number): boolean {
  return growthOf(samples) <= tolerance;
}

/** Unlike a minimum or maximum, a quantile ignores a single outlier. */
function quantile(values: readonly number[], share: number): number {
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[Math.round(share * (sorted.length - 1))] ?? Number.NaN;
}
