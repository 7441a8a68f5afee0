// The tasks of a service or a node.
import type { TaskRow } from '../../common/api/dashboard.ts';
import { spacedBinarySize } from '../../common/formats/units.ts';
import { compareNames } from '../state/format.ts';
import { hasEnded, taskStatus } from '../state/status.ts';
import { Badge, Empty, Time, Wrapped } from '../ui/basics.tsx';
import { useSwarm } from '../ui/context.ts';
import { NodeLink, ServiceLink } from '../ui/links.tsx';
import { type Column, List } from '../ui/list.tsx';

interface Row {
  readonly task: TaskRow;
  readonly name: string;
}

export function TaskList({ of, id }: { of: 'serviceId' | 'nodeId'; id: string }) {
  const swarm = useSwarm();
  const rows = swarm.tables.tasks
    .where(of, id)
    .map((task) => ({ task, name: `${swarm.taskName(task)}${task.isCanary ? ' (canary)' : ''}` }))
    .sort(currentFirst);
  const statusOf = (task: TaskRow) => taskStatus(task, swarm.tables.nodes.get(task.nodeId));
  const usageOf = (task: TaskRow) =>
    hasEnded(task) ? undefined : swarm.usage.latest(task.nodeId)?.tasks[task.id];
  const serviceColumns: Column<Row>[] = [
    { title: 'Node', cell: ({ task }) => <NodeLink id={task.nodeId} /> },
    { title: 'CPUs', isWideOnly: true, cell: ({ task }) => usageOf(task)?.cpu?.toFixed(2) },
    {
      title: 'Memory',
      isWideOnly: true,
      cell: ({ task }) => {
        const usage = usageOf(task);
        return usage && <span class="nowrap">{spacedBinarySize(usage.memoryBytes)}</span>;
      },
    },
  ];
  const columns: Column<Row>[] = [
    {
      title: 'Task',
      cell: ({ task, name }) =>
        of === 'nodeId' ? (
          <ServiceLink id={task.serviceId} label={name} />
        ) : (
          <Wrapped text={name} />
        ),
    },
    {
      title: 'ID',
      isWideOnly: true,
      cell: ({ task }) => <code class="muted">{task.id.slice(0, 12)}</code>,
    },
    { title: 'State', cell: ({ task }) => <Badge {...statusOf(task)} /> },
    { title: 'Changed', isWideOnly: true, cell: ({ task }) => <Time at={task.since} /> },
    ...(of === 'serviceId' ? serviceColumns : []),
  ];
  if (rows.some(({ task }) => task.error)) {
    columns.push({ title: 'Error', cell: ({ task }) => <span class="wrap">{task.error}</span> });
  }
  return (
    <List
      noun="tasks"
      title="Tasks"
      rows={rows}
      columns={columns}
      keyOf={({ task }) => task.id}
      textOf={({ task, name }) =>
        [name, task.id, statusOf(task).label, swarm.nodeName(task.nodeId), task.error].join(' ')
      }
      empty={<Empty title="No tasks" />}
    />
  );
}

/** Live tasks by name, then the history from the newest. */
function currentFirst(a: Row, b: Row): number {
  const [aEnded, bEnded] = [hasEnded(a.task), hasEnded(b.task)];
  if (aEnded !== bEnded) return aEnded ? 1 : -1;
  return aEnded
    ? Date.parse(b.task.since) - Date.parse(a.task.since)
    : compareNames(a.name, b.name);
}
