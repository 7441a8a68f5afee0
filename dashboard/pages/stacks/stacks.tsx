import type { StackObject } from '../../../common/api/stacks/stack.ts';
import { href } from '../../state/route.ts';
import { stackStatus, type Tone, taskCounts, tasksTone } from '../../state/status.ts';
import { Badge, Empty, NameLink, PageHeader, Time } from '../../ui/basics.tsx';
import { Meter } from '../../ui/charts.tsx';
import { useSwarm } from '../../ui/context.ts';
import { List } from '../../ui/list.tsx';

export function Stacks() {
  return (
    <>
      <PageHeader title="Stacks" />
      <StackList />
    </>
  );
}

export function StackList({ title }: { title?: string }) {
  const swarm = useSwarm();
  const { stacks, services } = swarm.tables;
  const statusOf = (stack: StackObject) => stackStatus(stack, swarm.stackVerdict(stack.Name));
  const rank = (stack: StackObject) => ['warn', 'bad'].indexOf(statusOf(stack).tone);
  const tasksOf = ({ Name }: StackObject) => {
    const own = services.where('stack', Name).filter(({ mode }) => !mode.endsWith('job'));
    return <Progress {...taskCounts(own)} tone={tasksTone(own)} />;
  };
  return (
    <List
      noun="stacks"
      title={title}
      rows={stacks.sorted().toSorted((a, b) => rank(b) - rank(a))}
      keyOf={({ Name }) => Name}
      textOf={(stack) => `${stack.Name} ${statusOf(stack).label} ${stack.State}`}
      columns={[
        {
          title: 'Stack',
          cell: ({ Name }) => <NameLink href={href('stacks', Name)} text={Name} />,
        },
        { title: 'Status', cell: (stack) => <Badge {...statusOf(stack)} /> },
        { title: 'Tasks', cell: tasksOf },
        { title: 'Services', isWideOnly: true, cell: ({ Services }) => Services.length },
        { title: 'Revision', cell: revisionOf },
        { title: 'Updated', isWideOnly: true, cell: ({ UpdatedAt }) => <Time at={UpdatedAt} /> },
      ]}
      empty={
        <Empty title="No stacks" command="swarmctl stack deploy -f compose.yaml NAME">
          A stack is a Compose file, deployed with revisions that you can compare and roll back.
        </Empty>
      }
    />
  );
}

function revisionOf({ Revision, State }: StackObject): string {
  if (State === 'unmanaged') return 'unmanaged';
  if (State === 'rolled-back') return `${Revision} (a rollback)`;
  return State === 'failed' ? `${Revision} (failed)` : `${Revision}`;
}

export function Progress({ count, of, tone }: { count: number; of: number; tone: Tone }) {
  return <Meter fraction={count / of} tone={tone} label={`${count}/${of}`} />;
}
