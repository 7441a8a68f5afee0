// One stack: its services, its deployed file and its revisions.
import { mergedByCause } from '../../../common/api/health/by-cause.ts';
import type { StackObject, StackServiceStatus } from '../../../common/api/stacks/stack.ts';
import { RollBackStack } from '../../actions/stacks.tsx';
import type { Route } from '../../state/route.ts';
import { problemStatus, serviceStatus, stackStatus, stateStatus } from '../../state/status.ts';
import { Badge, Banner, Empty, Note, NotFound, PageHeader, Tabs } from '../../ui/basics.tsx';
import { useSwarm } from '../../ui/context.ts';
import { ServiceLink } from '../../ui/links.tsx';
import { List } from '../../ui/list.tsx';
import { Findings } from '../findings.tsx';
import { jobStatus } from '../jobs.tsx';
import { Endpoints, Memory } from '../services.tsx';
import { StackFile } from './file.tsx';
import { Comparison, History, WithRevisions } from './revisions.tsx';
import { Progress } from './stacks.tsx';

const TABS = [
  { path: '', title: 'Summary' },
  { path: 'file', title: 'File' },
  { path: 'compare', title: 'Compare' },
] as const;

export function StackPage(route: Route) {
  const swarm = useSwarm();
  const stack = swarm.tables.stacks.get(route.id);
  if (!stack) return <NotFound noun="stack" section="stacks" />;
  const tab = TABS.find(({ path }) => path === route.tab)?.path ?? '';
  const View = { '': History, file: StackFile, compare: Comparison }[tab];
  const status = stackStatus(stack, swarm.stackVerdict(stack.Name));
  return (
    <>
      <PageHeader title={stack.Name} section="stacks" status={status}>
        <RollBackStack stack={stack} />
      </PageHeader>
      <Tabs tabs={TABS} route={{ ...route, tab }} />
      {tab === '' && <Summary stack={stack} />}
      <WithRevisions stack={stack} View={View} />
    </>
  );
}

function Summary({ stack }: { stack: StackObject }) {
  const swarm = useSwarm();
  const { services, jobs } = swarm.tables;
  const findings = (swarm.diagnosis?.findings ?? []).filter(
    ({ object }) =>
      (object.type === 'stack' ? object.name : services.get(object.id)?.stack) === stack.Name,
  );
  const isExplained = findings.some(({ object }) => object.type === 'stack');
  // `State` is the progress of the last deploy; the service may have failed since.
  const statusOf = ({ ID = '', State }: StackServiceStatus) => {
    const [service, job, health] = [services.get(ID), jobs.get(ID), swarm.healthOf(ID)];
    if (State !== 'ready' || !service) return problemStatus(health) ?? stateStatus(State);
    return job ? (problemStatus(health) ?? jobStatus(job)) : serviceStatus(service, health);
  };
  const tasksOf = (one: StackServiceStatus) =>
    !jobs.get(one.ID ?? '') && (
      <Progress count={one.UpToDate} of={one.Desired} tone={statusOf(one).tone} />
    );
  return (
    <>
      {stack.Message && !isExplained && <Banner tone="warn">{stack.Message}</Banner>}
      <Findings findings={mergedByCause(findings)} />
      <List
        noun="services"
        title="Services"
        rows={stack.Services}
        keyOf={({ Name }) => Name}
        textOf={(service) => `${service.Name} ${statusOf(service).label}`}
        columns={[
          {
            title: 'Service',
            cell: ({ ID, Name, Sidecars = [], Message }) => (
              <>
                <ServiceLink id={ID} label={Name} />
                {Sidecars.length > 0 && <span class="muted"> with {Sidecars.join(', ')}</span>}
                <Note text={Message} />
              </>
            ),
          },
          { title: 'Status', cell: (service) => <Badge {...statusOf(service)} /> },
          { title: 'Up to date', cell: tasksOf },
          { title: 'Memory', cell: ({ ID = '' }) => <Memory id={ID} /> },
          { title: 'Routes and ports', cell: ({ ID = '' }) => <Endpoints id={ID} /> },
        ]}
        empty={<Empty title="No services" />}
      />
    </>
  );
}
