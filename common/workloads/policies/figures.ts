// The wording of figures in messages, events, findings and the CLI.
import type * as Api from '../../api/workloads/service-policies.ts';
import { plural } from '../../base/text.ts';

export function formatLatency(ms: number): string {
  return ms < 1_000 ? `${rounded(ms)}ms` : `${rounded(ms / 1_000)}s`;
}

/** `12 (20%)` */
export function formatErrors({ Errors, Requests }: Api.VersionFigures): string {
  return Errors && Requests ? `${Errors} (${rounded((100 * Errors) / Requests)}%)` : `${Errors}`;
}

/** `60 requests, 12 (20%) failed, median 4ms, p95 9ms, 1 task, 0 restarts` */
export function formatFigures(figures: Api.VersionFigures): string {
  const { Requests, MedianMs, P95Ms, Tasks, Restarts } = figures;
  return [
    plural(Requests, 'request'),
    ...(Requests ? [`${formatErrors(figures)} failed`] : []),
    ...(P95Ms ? [`median ${formatLatency(MedianMs)}`, `p95 ${formatLatency(P95Ms)}`] : []),
    plural(Tasks, 'task'),
    plural(Restarts, 'restart'),
  ].join(', ');
}

export function formatComparison({ Canary, Stable }: Api.CanaryComparison): string {
  return `new: ${formatFigures(Canary)}; old: ${formatFigures(Stable)}`;
}

/** `cpu 140% per replica (target 70%) needs 4` */
export function formatDemand({ Metric, Value, Target, Replicas }: Api.Demand): string {
  const unit = Metric === 'cpu' ? '%' : '';
  return `${Metric} ${rounded(Value)}${unit} per replica (target ${Target}${unit}) needs ${Replicas}`;
}

function rounded(value: number): number {
  return value < 10 ? Number(value.toPrecision(2)) : Math.round(value);
}
