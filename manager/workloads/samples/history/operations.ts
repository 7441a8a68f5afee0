import { SwarmError } from '../../../../common/base/errors.ts';
import type {
  ServiceMetricsRequest,
  ServiceMetricsResponse,
} from '../../../../proto/gen/swarm/service_metrics.ts';
import type { ControlContext } from '../../../admission/write.ts';
import type { SampleFeed } from '../sample-feed.ts';

export interface SamplesContext {
  /** Absent unless this manager leads. */
  readonly samples?: SampleFeed | undefined;
}

/** Reads the leader's memory, without a transaction. */
export async function serviceMetrics(
  { samples, clock }: Pick<ControlContext, 'clock'> & SamplesContext,
  { serviceId, omitsSeries }: ServiceMetricsRequest,
): Promise<ServiceMetricsResponse> {
  if (!samples)
    throw new SwarmError('SWM_NOT_LEADER', 'only the leader has the metrics of services');
  return {
    comparison: samples.comparisons.get(serviceId),
    demands: [...(samples.demands.get(serviceId) ?? [])],
    series: omitsSeries ? undefined : samples.histories.get(serviceId)?.read(clock),
  };
}
