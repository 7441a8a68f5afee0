// One metric over time. Geometry is in SVG attributes, because the CSP forbids inline styles.
import type {
  MetricSeries,
  Values,
  VersionSeries,
} from '../../common/api/workloads/service-metrics.ts';
import { axisTop, gapPath, HEIGHT, linePath, peakOf } from './geometry.ts';

export interface Metric {
  readonly title: string;
  readonly valuesOf: (series: VersionSeries) => Values;
  readonly format: (value: number) => string;
  /** The least extent of the y axis, so that noise near zero looks flat. */
  readonly minimumTop: number;
}

interface PlotProps {
  readonly metric: Metric;
  readonly series: MetricSeries;
  /** How many of the last steps are shown. The positions below count from the first of them. */
  readonly steps: number;
  readonly marks: readonly { readonly x: number; readonly Kind: string }[];
  readonly cursor: number;
  readonly onCursor: (x: number) => void;
  readonly axis: readonly [start: string, end: string];
}

export function Plot({ metric, series, steps, marks, cursor, onCursor, axis }: PlotProps) {
  const { title, valuesOf, format, minimumTop } = metric;
  const stable = valuesOf(series.Stable).slice(-steps);
  const canary = series.Canary ? valuesOf(series.Canary).slice(-steps) : stable.map(() => null);
  const [stablePeak, canaryPeak] = [peakOf(stable), peakOf(canary)];
  const top = axisTop(Math.max(minimumTop, stablePeak ?? 0, canaryPeak ?? 0));
  const text = (value: number | null | undefined, unknown = '–') =>
    typeof value === 'number' ? format(value) : unknown;
  const follow = ({ clientX, currentTarget }: PointerEvent) => {
    const { left, width } = (currentTarget as Element).getBoundingClientRect();
    onCursor(Math.min(steps - 1, Math.max(0, Math.floor((steps * (clientX - left)) / width))));
  };
  return (
    <figure class="plot">
      <figcaption class="toolbar">
        <span>{title}</span>
        <strong class="push version-stable">{text(stable[cursor])}</strong>
        {canary[cursor] !== null && (
          <strong class="version-canary">canary {text(canary[cursor])}</strong>
        )}
      </figcaption>
      <p class="muted small" aria-hidden="true">
        {format(top)}
      </p>
      <svg
        viewBox={`0 0 ${steps} ${HEIGHT}`}
        preserveAspectRatio="none"
        role="img"
        aria-label={`Peak ${text(stablePeak, 'unknown')}${canaryPeak === undefined ? '' : `, canary ${format(canaryPeak)}`}`}
        onPointerMove={follow}
        onPointerLeave={() => onCursor(steps - 1)}
      >
        <path class="plot-gap" d={gapPath([stable, canary])} />
        {marks.map(({ x, Kind }) => (
          <path key={`${x} ${Kind}`} class={`plot-mark release-${Kind}`} d={`M${x},0V${HEIGHT}`} />
        ))}
        <path class="plot-line version-canary" d={linePath(canary, top)} />
        <path class="plot-line version-stable" d={linePath(stable, top)} />
        {cursor < steps - 1 && <path d={`M${cursor + 0.5},0V${HEIGHT}`} />}
      </svg>
      <p class="toolbar muted small" aria-hidden="true">
        {axis[0]}
        <span class="push">{axis[1]}</span>
      </p>
    </figure>
  );
}
