import type { DrainStatus } from '../../common/api/cluster/maintenance.ts';
import type { NodeRow } from '../../common/api/dashboard.ts';
import { spacedBinarySize } from '../../common/formats/units.ts';
import { Activate, Drain, DrainSteps } from '../actions/nodes.tsx';
import { labelsText, percent, plural } from '../state/format.ts';
import { lookUp } from '../state/names.ts';
import type { Route } from '../state/route.ts';
import { nodeStatus, type Status, utilizationTone } from '../state/status.ts';
import type { Swarm } from '../state/swarm.ts';
import {
  Badge,
  Banner,
  Card,
  Empty,
  ErrorMessage,
  Facts,
  NotFound,
  PageHeader,
} from '../ui/basics.tsx';
import { Meter, UsageCharts } from '../ui/charts.tsx';
import { useSwarm } from '../ui/context.ts';
import { NodeLink } from '../ui/links.tsx';
import { List } from '../ui/list.tsx';
import { useResource } from '../ui/requests.ts';
import { FindingsOf } from './findings.tsx';
import { TaskList } from './tasks.tsx';

export function Nodes() {
  return (
    <>
      <PageHeader title="Nodes" />
      <NodeList />
    </>
  );
}

export function NodeList({ title }: { title?: string }) {
  const swarm = useSwarm();
  const sampleOf = ({ id }: NodeRow) => swarm.usage.latest(id)?.node;
  const runningOn = ({ id, state }: NodeRow) =>
    state === 'ready'
      ? swarm.tables.tasks.where('nodeId', id).filter((task) => task.state === 'running').length
      : '–';
  return (
    <List
      noun="nodes"
      title={title}
      rows={swarm.tables.nodes.sorted()}
      keyOf={({ id }) => id}
      textOf={(node) =>
        [
          node.name,
          node.role,
          statusOf(swarm, node).label,
          node.address,
          labelsText(node.labels),
        ].join(' ')
      }
      columns={[
        { title: 'Node', cell: ({ id }) => <NodeLink id={id} /> },
        { title: 'Status', cell: (node) => <Badge {...statusOf(swarm, node)} /> },
        { title: 'Role', cell: roleOf },
        { title: 'Address', isWideOnly: true, cell: ({ address }) => <code>{address}</code> },
        { title: 'Tasks', cell: runningOn },
        {
          title: 'CPU',
          cell: (node) => <Utilization used={sampleOf(node)?.cpu} total={node.cpus} />,
        },
        {
          title: 'Memory',
          cell: (node) => (
            <Utilization used={sampleOf(node)?.memoryBytes} total={node.memoryBytes} />
          ),
        },
        {
          title: 'Disk',
          cell: (node) => (
            <Utilization
              used={sampleOf(node)?.diskUsedBytes}
              total={sampleOf(node)?.diskSizeBytes}
            />
          ),
        },
      ]}
      empty={<Empty title="No nodes" />}
    />
  );
}

export function NodePage({ id: ref }: Route) {
  const swarm = useSwarm();
  const [node] = lookUp(swarm.tables.nodes, ref);
  if (!node) return <NotFound noun="node" section="nodes" />;
  const { id } = node;
  const { error, node: sample } = swarm.usage.latest(id) ?? {};
  return (
    <>
      <PageHeader title={swarm.nodeName(id)} section="nodes" status={statusOf(swarm, node)}>
        <Drain node={node} />
        <Activate node={node} />
      </PageHeader>
      <FindingsOf id={id} />
      {node.isDraining && <DrainProgress id={id} />}
      {error ? (
        <Banner tone="warn">No usage data: {error}</Banner>
      ) : (
        <UsageCharts series={swarm.usage.ofNode(id)} nodes={[node]} />
      )}
      <TaskList of="nodeId" id={id} />
      <Card title="Details">
        <Facts
          facts={{
            Role: roleOf(node),
            Availability: node.availability,
            Address: node.address,
            Capacity: `${plural(node.cpus, 'CPU')}, ${spacedBinarySize(node.memoryBytes)}`,
            Disk:
              sample &&
              `${spacedBinarySize(sample.diskUsedBytes)} of ${spacedBinarySize(sample.diskSizeBytes)} used`,
            Version: node.version,
            Labels: labelsText(node.labels),
            ID: <code>{id}</code>,
          }}
        />
      </Card>
    </>
  );
}

function DrainProgress({ id }: { id: string }) {
  const { tasks, moves } = useSwarm().tables;
  const { value, error } = useResource<DrainStatus>(
    `/nodes/${id}/drain`,
    tasks.version + moves.version,
  );
  return (
    <Card title="Remaining drain steps">
      <div class="padded">
        <ErrorMessage error={error} />
        <DrainSteps steps={value?.Steps ?? []} />
      </div>
    </Card>
  );
}

function Utilization({ used, total }: { used: number | undefined; total: number | undefined }) {
  if (used === undefined || !total) return <span class="muted">–</span>;
  const fraction = Math.min(1, used / total);
  return <Meter fraction={fraction} tone={utilizationTone(fraction)} label={percent(fraction)} />;
}

/** A failed sample shows an outage before the heartbeat timeout does. */
function statusOf(swarm: Swarm, node: NodeRow): Status {
  const status = nodeStatus(node, swarm.healthOf(node.id));
  const isSilent = status.tone === 'ok' && swarm.usage.latest(node.id)?.error !== undefined;
  return isSilent ? { tone: 'warn', label: 'not responding' } : status;
}

function roleOf({ role, manager }: NodeRow): string {
  return manager === 'leader' ? 'manager (leader)' : role;
}
