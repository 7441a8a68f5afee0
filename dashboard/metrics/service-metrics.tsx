import type { ServiceObject } from '../../common/api/docker/objects.ts';
import type { ServiceMetrics } from '../../common/api/workloads/service-metrics.ts';
import type { AutoscaleStatus, Demand } from '../../common/api/workloads/service-policies.ts';
import { ROUTES_LABEL } from '../../common/edge/routes/route.ts';
import { formatDemand } from '../../common/workloads/policies/figures.ts';
import { CANARY_LABEL } from '../../common/workloads/policies/labels.ts';
import { Card, Empty, ErrorMessage, Facts, Time } from '../ui/basics.tsx';
import { List } from '../ui/list.tsx';
import { usePolled } from '../ui/requests.ts';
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

/** The autoscaler's range, current demand and decisions. */
function Autoscale({ status, demands }: { status: AutoscaleStatus; demands: readonly Demand[] }) {
  const { Min, Max, Decisions } = status;
  return (
    <>
      <Card title="Autoscaling">
        <Facts
          facts={{
            Replicas: `${Min} to ${Max}`,
            Demand: demands.map(formatDemand).join('\n'),
          }}
        />
      </Card>
      <List
        noun="scale decisions"
        title="Scale decisions"
        rows={Decisions.toReversed()}
        keyOf={({ At, To }) => `${At} ${To}`}
        textOf={({ Reason }) => Reason}
        columns={[
          { title: 'Time', cell: ({ At }) => <Time at={At} /> },
          { title: 'Replicas', cell: ({ From, To }) => `${From} → ${To}` },
          { title: 'Reason', cell: ({ Reason }) => <span class="wrap">{Reason}</span> },
        ]}
        empty={<Empty title="No decisions yet" />}
      />
    </>
  );
}
