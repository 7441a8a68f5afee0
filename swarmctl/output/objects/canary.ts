import type {
  CanaryComparison,
  CanaryStatus,
  CanaryVerdict,
  VersionFigures,
} from '../../../common/api/workloads/service-policies.ts';
import { formatErrors, formatLatency } from '../../../common/workloads/policies/figures.ts';
import { renderTable } from '../table.ts';

const HEADER = ['VERSION', 'TASKS', 'REQUESTS', 'ERRORS', 'MEDIAN', 'P95', 'RESTARTS'];

const VERDICTS: Readonly<Record<CanaryVerdict, string>> = {
  pending: 'was not judged',
  passed: 'passed',
  passed_by_health: 'passed by health only',
  failed: 'failed',
};

export function comparisonTable({ Stable, Canary }: CanaryComparison): string[] {
  const table = renderTable(HEADER, [row('old', Stable), row('new', Canary)]);
  return table.split('\n').map((line) => `  ${line}`);
}

/** `step 1 of 2 (10%) passed: …` */
export function verdictText(
  { Steps }: CanaryStatus,
  { Share, Verdict, Reason }: CanaryComparison,
  index: number,
): string {
  // A step that fails while its tasks start still has the previous share.
  const share = Verdict === 'failed' ? Steps[index] : Share;
  // A canary can also fail after its last step, while it awaits promotion.
  const step = index < Steps.length ? stepText(Steps, index, share) : `the wait at ${Share}%`;
  return `${step} ${VERDICTS[Verdict]}${Reason && `: ${Reason}`}`;
}

export function phaseText({ Phase, Share, Step, Steps }: CanaryStatus): string {
  if (Phase === 'awaiting_promotion') return `awaiting promotion at ${Share}%`;
  // Without routes, the real share differs from that of the step.
  if (Phase === 'measuring') return `measuring ${stepText(Steps, Step, Share)}`;
  return Phase === 'starting' ? `starting ${stepText(Steps, Step)}` : Phase;
}

function stepText(steps: readonly number[], index: number, share = steps[index]): string {
  return `step ${index + 1} of ${steps.length} (${share}%)`;
}

function row(version: string, figures: VersionFigures): string[] {
  const { Tasks, Requests, MedianMs, P95Ms, Restarts } = figures;
  const latencies = [MedianMs, P95Ms].map((ms) => (ms ? formatLatency(ms) : '-'));
  return [version, `${Tasks}`, `${Requests}`, formatErrors(figures), ...latencies, `${Restarts}`];
}
