// Meters and time series. Geometry is in SVG attributes, because the CSP forbids inline styles.

import type { NodeRow } from '../../common/api/dashboard.ts';
import { spacedBinarySize } from '../../common/formats/units.ts';
import { CHART_HEIGHT, CHART_WIDTH, chartPaths, type Point } from '../state/chart-path.ts';
import { cpuText, shortDuration } from '../state/format.ts';
import type { Tone } from '../state/status.ts';
import type { Series } from '../state/usage.ts';

const METER_WIDTH = 56;

export function Meter({ fraction, tone, label }: { fraction: number; tone: Tone; label: string }) {
  const width = METER_WIDTH * Math.min(1, Math.max(0, fraction || 0));
  return (
    <span class={`meter tone-${tone}`}>
      <svg width={METER_WIDTH} height="6" aria-hidden="true">
        <rect width={METER_WIDTH} height="6" rx="3" />
        <rect class="meter-value" width={width} height="6" rx="3" />
      </svg>
      {label}
    </span>
  );
}

/** With `nodes`, the y axes span their capacity. */
export function UsageCharts({
  series,
  nodes = [],
}: {
  series: Series;
  nodes?: readonly NodeRow[];
}) {
  const total = (field: 'cpus' | 'memoryBytes') =>
    nodes.reduce((sum, node) => sum + node[field], 0);
  return (
    <div class="columns">
      <Chart
        title="CPU"
        points={series.cpu}
        format={cpuText}
        capacity={total('cpus')}
        minimumTop={0.1}
      />
      <Chart
        title="Memory"
        points={series.memory}
        format={spacedBinarySize}
        capacity={total('memoryBytes')}
        minimumTop={2 ** 20}
      />
    </div>
  );
}

interface ChartProps {
  readonly title: string;
  readonly points: readonly Point[];
  readonly format: (value: number) => string;
  /** 0 if there is none. */
  readonly capacity: number;
  /** The least extent of the y axis, so that noise near zero looks flat. */
  readonly minimumTop: number;
}

function Chart({ title, points, format, capacity, minimumTop }: ChartProps) {
  const [first, last] = [points[0], points.at(-1)];
  const { line, area } = chartPaths(points, capacity || minimumTop);
  const peak = Math.max(...points.map(({ value }) => value));
  return (
    <figure class="card padded chart">
      <figcaption class="toolbar">
        <span class="muted">{title}</span>
        <strong class="push">{last ? format(last.value) : '–'}</strong>
        {capacity > 0 && <span class="muted">of {format(capacity)}</span>}
      </figcaption>
      <svg
        viewBox={`0 0 ${CHART_WIDTH} ${CHART_HEIGHT}`}
        preserveAspectRatio="none"
        aria-hidden="true"
      >
        <path class="chart-area" d={area} />
        <path class="chart-line" d={line} />
      </svg>
      <p class="muted small">
        {first && last
          ? `Last ${shortDuration(last.atMs - first.atMs)}, peak ${format(peak)}`
          : 'No samples yet'}
      </p>
    </figure>
  );
}
