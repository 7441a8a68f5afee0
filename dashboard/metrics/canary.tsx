// A canary's steps, and its two versions side by side.
import {
  type CanaryComparison,
  type CanaryPhase,
  type CanaryStatus,
  type CanaryVerdict,
  isCanaryActive,
  type VersionFigures,
} from '../../common/api/workloads/service-policies.ts';
import { formatErrors, formatLatency } from '../../common/workloads/policies/figures.ts';
import { shortDuration } from '../state/format.ts';
import type { Tone } from '../state/status.ts';
import { Badge, Card, Time } from '../ui/basics.tsx';

const TONES: Readonly<Record<CanaryPhase | CanaryVerdict, Tone>> = {
  starting: 'busy',
  measuring: 'busy',
  awaiting_promotion: 'busy',
  promoted: 'ok',
  failed: 'bad',
  cancelled: 'idle',
  skipped: 'idle',
  pending: 'busy',
  passed: 'ok',
  passed_by_health: 'warn',
};

type Rows = Readonly<Record<string, (figures: VersionFigures) => string | number>>;

const TRAFFIC_ROWS: Rows = {
  Requests: ({ Requests }) => Requests.toLocaleString('en'),
  Errors: (figures) => (figures.Requests ? formatErrors(figures) : '–'),
  'Median latency': ({ MedianMs }) => (MedianMs ? formatLatency(MedianMs) : '–'),
  'p95 latency': ({ P95Ms }) => (P95Ms ? formatLatency(P95Ms) : '–'),
};
const TASK_ROWS: Rows = {
  Tasks: ({ Tasks }) => Tasks,
  Restarts: ({ Restarts }) => Restarts,
};

export function Canary({
  status,
  live,
}: {
  status: CanaryStatus;
  live: CanaryComparison | undefined;
}) {
  const { Phase, Steps, Share, Results, StartedAt, EndedAt, Message } = status;
  const isActive = isCanaryActive(status);
  // The live figures are polled, so they may be those of the previous step.
  const current = isActive && live?.Share === Share ? live : undefined;
  return (
    <Card title={isActive ? 'Canary' : 'Last canary'}>
      <div class="padded stack canary">
        <div class="toolbar">
          <StateBadge state={Phase} />
          <span>Steps: {Steps.map((share) => `${share}%`).join(', ')}</span>
          <span class="muted small push">
            {isActive ? 'began' : 'ended'} <Time at={isActive ? StartedAt : EndedAt} />
          </span>
        </div>
        {!isActive && Results.length === 0 && <p>{Message}</p>}
        <div class="columns">
          {Results.map((result, index) => (
            <Comparison key={index} comparison={result} isLive={false} />
          ))}
          {current && <Comparison comparison={current} isLive />}
        </div>
      </div>
    </Card>
  );
}

function Comparison({ comparison, isLive }: { comparison: CanaryComparison; isLive: boolean }) {
  const { Share, DurationMs, Stable, Canary, Verdict, Reason } = comparison;
  const rows = { ...(Stable.Requests + Canary.Requests > 0 && TRAFFIC_ROWS), ...TASK_ROWS };
  return (
    <div class="comparison">
      <table>
        <caption>
          <strong>
            {Share}%{DurationMs >= 1000 && ` for ${shortDuration(DurationMs)}`}
          </strong>{' '}
          {isLive ? <Badge tone="busy" label="live" /> : <StateBadge state={Verdict} />}
        </caption>
        <thead>
          <tr>
            <th scope="col">
              <span class="sr-only">Metric</span>
            </th>
            <th scope="col" class="version-stable">
              Stable (old)
            </th>
            <th scope="col" class="version-canary">
              Canary (new)
            </th>
          </tr>
        </thead>
        <tbody>
          {Object.entries(rows).map(([title, cell]) => (
            <tr key={title}>
              <th scope="row">{title}</th>
              <td>{cell(Stable)}</td>
              <td>{cell(Canary)}</td>
            </tr>
          ))}
        </tbody>
      </table>
      <p class="muted small">{Reason}</p>
    </div>
  );
}

function StateBadge({ state }: { state: keyof typeof TONES }) {
  return <Badge tone={TONES[state]} label={state.replaceAll('_', ' ')} />;
}
