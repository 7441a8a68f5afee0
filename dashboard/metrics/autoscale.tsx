// The autoscaler's range, current demand and decisions.
import type { AutoscaleStatus, Demand } from '../../common/api/workloads/service-policies.ts';
import { formatDemand } from '../../common/workloads/policies/figures.ts';
import { Card, Empty, Facts, Time } from '../ui/basics.tsx';
import { List } from '../ui/list.tsx';

export function Autoscale({
  status,
  demands,
}: {
  status: AutoscaleStatus;
  demands: readonly Demand[];
}) {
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
