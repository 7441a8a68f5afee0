// The geometry of a time series chart.

export interface Point {
  readonly atMs: number;
  readonly value: number;
}

export const CHART_WIDTH = 300;
export const CHART_HEIGHT = 60;
/** Leaves room above the peak. */
const HEADROOM = 1.15;

/** SVG paths of the line and of the area under it. The y axis spans at least `minimumTop`. */
export function chartPaths(
  points: readonly Point[],
  minimumTop: number,
): { line: string; area: string } {
  const [first, last] = [points[0], points.at(-1)];
  if (!first || !last) return { line: '', area: '' };
  const top = Math.max(minimumTop, ...points.map(({ value }) => value * HEADROOM));
  const y = (value: number) => (CHART_HEIGHT * (1 - value / top)).toFixed(1);
  const span = last.atMs - first.atMs;
  const x = (atMs: number) => ((CHART_WIDTH * (atMs - first.atMs)) / span).toFixed(1);
  const line =
    span === 0
      ? `M0,${y(last.value)}H${CHART_WIDTH}`
      : `M${points.map(({ atMs, value }) => `${x(atMs)},${y(value)}`).join('L')}`;
  return { line, area: `${line}V${CHART_HEIGHT}H0Z` };
}
