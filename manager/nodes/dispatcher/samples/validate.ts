import { SwarmError } from '../../../../common/base/errors.ts';
import { checkLimit, type Limit } from '../../../../common/limits/limit.ts';
import { SAMPLE_REPORT_LIMITS as LIMITS } from '../../../../common/limits/sample-reports.ts';
import { isCanaryId } from '../../../../common/workloads/samples/canary-id.ts';
import { FINE_BOUNDS_MS, LATENCY_BOUNDS_MS } from '../../../../common/workloads/samples/latency.ts';
import type {
  RequestCounts,
  SampleReport,
  TaskSample,
  TrafficSample,
} from '../../../../proto/gen/swarm/samples.ts';
import { isEntryNode } from '../../../model/routes/config.ts';
import type { ReadTx } from '../../../store/types.ts';
import { samplingOf } from './sent-sampling.ts';

/**
 * The part of a report that the node may speak for. The rest is dropped silently, because assignments
 * lag behind the store. Throws SWM_INVALID_ARGUMENT for a malformed report.
 */
export function validReport(
  tx: ReadTx,
  nodeId: string,
  report: SampleReport | undefined,
): SampleReport {
  if (!report) throw invalid('it is empty');
  checkReport(report);
  const node = tx.get('node', nodeId);
  const isEntry = node !== undefined && isEntryNode(tx, node);
  const isRouted = ({ serviceId }: TrafficSample) => {
    const service = tx.get('service', serviceId);
    return service?.spec?.routing && samplingOf(service);
  };
  const isOwn = ({ serviceId, taskId }: TaskSample) => {
    const task = tx.get('task', taskId);
    return (
      task?.nodeId === nodeId &&
      task.serviceId === serviceId &&
      samplingOf(tx.get('service', serviceId))
    );
  };
  return {
    durationMs: report.durationMs,
    coversTraffic: isEntry && report.coversTraffic,
    traffic: isEntry ? report.traffic.filter(isRouted).map(withBoundedErrors) : [],
    tasks: report.tasks.filter(isOwn),
    ...(isEntry && report.checked && { checked: report.checked }),
  };
}

function checkReport({ durationMs, tasks, traffic, checked }: SampleReport): void {
  if (durationMs === 0) throw invalid('its duration is 0');
  checkAmount(LIMITS.duration, 'duration', durationMs / 1000);
  checkLimit(LIMITS.tasks, 'tasks', tasks.length);
  checkLimit(LIMITS.services, 'traffic', traffic.length);
  const services = checked?.services ?? [];
  checkLimit(LIMITS.services, 'checked', services.length);
  checkLimit(LIMITS.tasks, 'checked', services.flatMap((service) => service.tasks).length);
  checkDistinct(
    'task',
    tasks.map(({ taskId }) => taskId),
  );
  checkDistinct(
    'service',
    traffic.map(({ serviceId }) => serviceId),
  );
  for (const { cpuCores = 0 } of tasks) checkAmount(LIMITS.cpuCores, 'cpu_cores', cpuCores);
  for (const sample of traffic) checkTraffic(sample);
}

function checkTraffic(sample: TrafficSample): void {
  for (const field of ['concurrency', 'open', 'held'] as const)
    checkAmount(LIMITS.concurrency, field, sample[field]);
  if (sample.canaryId && !isCanaryId(sample.canaryId)) throw invalid('a canary ID is malformed');
  if ([sample.stable, sample.canary].some(hasExcessBuckets))
    throw invalid('a histogram has too many buckets');
}

function hasExcessBuckets(counts: RequestCounts | undefined): boolean {
  return (
    (counts?.latency.length ?? 0) > LATENCY_BOUNDS_MS.length + 1 ||
    (counts?.fineLatency?.counts.length ?? 0) > FINE_BOUNDS_MS.length + 1
  );
}

/** `checkLimit` also refuses NaN. */
function checkAmount(limit: Limit, field: string, value: number): void {
  if (value < 0) throw invalid(`${field} is negative`);
  checkLimit(limit, field, value);
}

function checkDistinct(kind: string, ids: readonly string[]): void {
  if (new Set(ids).size < ids.length) throw invalid(`it lists a ${kind} twice`);
}

/** A proxy's counters are not read atomically, so an excess of errors is no reason to refuse them. */
function withBoundedErrors(sample: TrafficSample): TrafficSample {
  const bounded = (counts: RequestCounts | undefined) =>
    counts && { ...counts, errors: Math.min(counts.errors, counts.requests) };
  return { ...sample, stable: bounded(sample.stable), canary: bounded(sample.canary) };
}

function invalid(cause: string): SwarmError {
  return new SwarmError('SWM_INVALID_ARGUMENT', `invalid sample report: ${cause}`);
}
