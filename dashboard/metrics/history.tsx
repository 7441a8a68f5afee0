// The plots of a service's last hour, with one time range and one cursor.
import { useState } from 'preact/hooks';
import type { MetricSeries } from '../../common/api/workloads/service-metrics.ts';
import { formatLatency } from '../../common/workloads/policies/figures.ts';
import { cpuText, percent, withoutDigest } from '../state/format.ts';
import { Card } from '../ui/basics.tsx';
import { errorRatios, peakOf } from './geometry.ts';
import { type Metric, Plot } from './plot.tsx';

const RANGES_MINUTES = [60, 15, 5];
const TRAFFIC: readonly Metric[] = [
  {
    title: 'Requests',
    valuesOf: (one) => one.Requests,
    format: (rate) => `${Number(rate.toFixed(1))}/s`,
    minimumTop: 1,
  },
  { title: 'Errors', valuesOf: errorRatios, format: percent, minimumTop: 0.01 },
  {
    title: 'Median latency',
    valuesOf: (one) => one.MedianMs,
    format: formatLatency,
    minimumTop: 10,
  },
  { title: 'p95 latency', valuesOf: (one) => one.P95Ms, format: formatLatency, minimumTop: 10 },
];
const TASKS: readonly Metric[] = [
  { title: 'CPU', valuesOf: (one) => one.CPUCores, format: cpuText, minimumTop: 0.1 },
  { title: 'Replicas', valuesOf: (one) => one.Replicas, format: String, minimumTop: 2 },
];

/** A young history would be a sliver of the hour. */
function shortestRange({ StepMs, Stable: { Replicas } }: MetricSeries): number {
  const first = Replicas.findIndex((value) => value !== null);
  const ageMs = first < 0 ? 0 : (Replicas.length - first) * StepMs;
  return RANGES_MINUTES.reduce((longer, range) => (range * 60_000 >= ageMs ? range : longer));
}

export function History({ series, isRouted }: { series: MetricSeries; isRouted: boolean }) {
  const { Start, StepMs, Stable, Canary, Releases } = series;
  const [chosen, setMinutes] = useState<number>();
  const minutes = chosen ?? shortestRange(series);
  const [stepsAgo, setStepsAgo] = useState(0);
  const steps = Math.min(Stable.Replicas.length, Math.round((minutes * 60_000) / StepMs));
  const startMs = Date.parse(Start) + (Stable.Replicas.length - steps) * StepMs;
  const timeAt = (x: number) => new Date(startMs + x * StepMs).toLocaleTimeString();
  const cursor = Math.max(0, steps - 1 - stepsAgo);
  const onCursor = (x: number) => setStepsAgo(steps - 1 - x);
  const marks = Releases.map((release) => ({
    ...release,
    x: Math.min(steps, (Date.parse(release.At) - startMs) / StepMs),
  })).filter(({ x }) => x >= 0);
  const shared = {
    series,
    steps,
    marks,
    cursor,
    onCursor,
    axis: [timeAt(0), timeAt(steps)] as const,
  };
  const metrics = isRouted || peakOf(Stable.Requests) ? [...TRAFFIC, ...TASKS] : TASKS;
  return (
    <Card title="Metrics">
      <div class="padded stack">
        <div class="toolbar">
          <select
            aria-label="Time range"
            value={minutes}
            onChange={(event) => setMinutes(Number(event.currentTarget.value))}
          >
            {RANGES_MINUTES.map((range) => (
              <option key={range} value={range}>
                Last {range} minutes
              </option>
            ))}
          </select>
          {Canary && <span class="legend version-stable">stable</span>}
          {Canary && <span class="legend version-canary">canary</span>}
          <span class="legend legend-gap muted">no data</span>
          <label class="push muted">
            Values at {timeAt(cursor + 1)}
            <input
              type="range"
              min="0"
              max={steps - 1}
              value={cursor}
              aria-valuetext={timeAt(cursor + 1)}
              onInput={(event) => onCursor(event.currentTarget.valueAsNumber)}
            />
          </label>
        </div>
        <div class="plots">
          {metrics.map((metric) => (
            <Plot key={metric.title} metric={metric} {...shared} />
          ))}
        </div>
        {marks.length > 0 && (
          <ul class="releases small" aria-label="Releases">
            {marks.map(({ At, Kind, Image }) => (
              <li key={`${At} ${Kind}`} class={`release-${Kind}`}>
                <time dateTime={At}>{new Date(At).toLocaleTimeString()}</time> {Kind}{' '}
                <code class="muted">{withoutDigest(Image)}</code>
              </li>
            ))}
          </ul>
        )}
      </div>
    </Card>
  );
}
