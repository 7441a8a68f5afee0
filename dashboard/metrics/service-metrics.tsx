import type { ServiceObject } from '../../common/api/docker/objects.ts';
import type { ServiceMetrics } from '../../common/api/workloads/service-metrics.ts';
import { ROUTES_LABEL } from '../../common/edge/routes/route.ts';
import { CANARY_LABEL } from '../../common/workloads/policies/labels.ts';
import { ErrorMessage } from '../ui/basics.tsx';
import { usePolled } from '../ui/requests.ts';
import { Autoscale } from './autoscale.tsx';
import { Canary } from './canary.tsx';
import { History } from './history.tsx';

/** The status of a canary outlasts a rollback that removed its policy. */
export function hasMetrics({ Spec, CanaryStatus, AutoscaleStatus }: ServiceObject): boolean {
  return Boolean(CanaryStatus ?? AutoscaleStatus ?? Spec.Labels?.[CANARY_LABEL]);
}

export function Metrics({ service }: { service: ServiceObject }) {
  const { ID, Spec, CanaryStatus, AutoscaleStatus } = service;
  const { value, error } = usePolled<ServiceMetrics>(`/services/${ID}/metrics`);
  return (
    <>
      {CanaryStatus && <Canary status={CanaryStatus} live={value?.Comparison} />}
      <ErrorMessage error={error && `Metrics are unavailable: ${error}`} />
      {value?.Series && (
        <History series={value.Series} isRouted={Boolean(Spec.Labels?.[ROUTES_LABEL])} />
      )}
      {AutoscaleStatus && <Autoscale status={AutoscaleStatus} demands={value?.Demands ?? []} />}
    </>
  );
}
