import type {
  StackObject,
  StackRevision,
  StackServiceStatus,
} from '../../common/docker/api-stack.ts';
import type { PartVerdict } from '../../common/findings.ts';
import { RollBackStack } from '../actions/stacks.tsx';
import { plural } from '../state/format.ts';
import type { Route } from '../state/route.ts';
import { problemStatus, type Status, serviceStatus, stateStatus } from '../state/status.ts';
import type { Swarm } from '../state/swarm.ts';
import {
  Badge,
  Banner,
  Card,
  Empty,
  ErrorMessage,
  NotFound,
  PageHeader,
  Time,
} from '../ui/basics.tsx';
import { Meter } from '../ui/charts.tsx';
import { useSwarm } from '../ui/context.ts';
import { StackDiff } from '../ui/diff.tsx';
import { ServiceLink, StackLink } from '../ui/links.tsx';
import { List } from '../ui/list.tsx';
import { useResource } from '../ui/requests.ts';
import { Findings } from './findings.tsx';
import { jobStatus } from './jobs.tsx';

export function Stacks() {
  const swarm = useSwarm();
  const { stacks, services } = swarm.tables;
  const tasksOf = ({ Name }: StackObject) => {
    const own = services.where('stack', Name).filter(({ mode }) => !mode.endsWith('job'));
    const running = own.reduce((sum, service) => sum + service.running, 0);
    return <Progress count={running} of={own.reduce((sum, service) => sum + service.desired, 0)} />;
  };
  return (
    <>
      <PageHeader title="Stacks" />
      <List
        noun="stacks"
        rows={stacks.sorted()}
        keyOf={({ Name }) => Name}
        textOf={({ Name, State }) => `${Name} ${State}`}
        columns={[
          { title: 'Stack', cell: ({ Name }) => <StackLink name={Name} /> },
          { title: 'State', cell: (stack) => <Badge {...stackStatus(swarm, stack)} /> },
          { title: 'Tasks', cell: tasksOf },
          { title: 'Services', isWideOnly: true, cell: ({ Services }) => Services.length },
          { title: 'Revision', isWideOnly: true, cell: ({ Revision }) => Revision || '–' },
          { title: 'Updated', isWideOnly: true, cell: ({ UpdatedAt }) => <Time at={UpdatedAt} /> },
        ]}
        empty={
          <Empty title="No stacks" command="swarmctl stack deploy -f compose.yaml NAME">
            A stack is a Compose file, deployed with revisions that you can compare and roll back.
          </Empty>
        }
      />
    </>
  );
}

/** `deployed` is the outcome of the deploy; the stack may have failed since. */
function stackStatus(swarm: Swarm, { Name, State }: StackObject): Status {
  const status = stateStatus(State);
  const isOwn = ({ object }: PartVerdict) => object.type === 'stack' && object.name === Name;
  const verdict = swarm.diagnosis?.parts?.find(isOwn)?.verdict ?? 'healthy';
  const isSettled = State === 'deployed' || State === 'unmanaged';
  return (isSettled && problemStatus({ verdict, findings: [] })) || status;
}

export function StackPage({ id: name }: Route) {
  const swarm = useSwarm();
  const { tables, diagnosis } = swarm;
  const stack = tables.stacks.get(name);
  if (!stack) return <NotFound noun="stack" section="stacks" />;
  const status = stackStatus(swarm, stack);
  const findings = (diagnosis?.findings ?? []).filter(
    ({ object }) => tables.services.get(object.id)?.stack === name,
  );
  // `ready` is the outcome of the deploy; the service may have failed since.
  const statusOf = ({ ID = '', State }: StackServiceStatus) => {
    const [service, job] = [tables.services.get(ID), tables.jobs.get(ID)];
    if (State !== 'ready' || !service) return stateStatus(State);
    return job ? jobStatus(job) : serviceStatus(service, swarm.healthOf(ID));
  };
  return (
    <>
      <PageHeader title={name} section="stacks" status={status}>
        <RollBackStack stack={stack} />
      </PageHeader>
      {stack.Message && <Banner tone={status.tone}>{stack.Message}</Banner>}
      <Findings findings={findings} />
      <List
        noun="services"
        title="Services"
        rows={stack.Services}
        keyOf={({ Name }) => Name}
        textOf={(service) => `${service.Name} ${statusOf(service).label}`}
        columns={[
          {
            title: 'Service',
            cell: ({ ID, Name, Sidecars = [] }) => (
              <>
                <ServiceLink id={ID} label={Name} />
                {Sidecars.length > 0 && <span class="muted"> with {Sidecars.join(', ')}</span>}
              </>
            ),
          },
          { title: 'Status', cell: (service) => <Badge {...statusOf(service)} /> },
          {
            title: 'Up to date',
            cell: (one) => <Progress count={one.UpToDate} of={one.Desired} />,
          },
          {
            title: 'Message',
            isTitleHidden: true,
            isWideOnly: true,
            cell: ({ Message }) => <span class="wrap">{Message}</span>,
          },
        ]}
        empty={<Empty title="No services" />}
      />
      <Revisions stack={stack} />
    </>
  );
}

function Revisions({ stack }: { stack: StackObject }) {
  const isManaged = stack.State !== 'unmanaged';
  const path = isManaged ? `/stacks/${encodeURIComponent(stack.Name)}/revisions` : undefined;
  const { value = [], error } = useResource<StackRevision[]>(
    path,
    `${stack.Revision} ${stack.State}`,
  );
  return (
    <Card title="Revisions">
      <ErrorMessage error={error} />
      {!isManaged && (
        <Empty title="No revisions" command={`swarmctl stack deploy -f compose.yaml ${stack.Name}`}>
          This stack was deployed with Docker's CLI, which records none. To start recording:
        </Empty>
      )}
      {value.toReversed().map(({ Revision, State, CreatedAt, RollbackOf, Message, Changes }) => (
        <details key={Revision} class="revision padded" open={Revision === stack.Revision}>
          <summary>
            <strong>Revision {Revision}</strong>
            <Badge {...stateStatus(State)} />
            <span class="muted">
              {RollbackOf ? `restores revision ${RollbackOf}` : plural(Changes.length, 'change')},{' '}
              <Time at={CreatedAt} />
            </span>
          </summary>
          <div class="stack">
            {Message && <p>{Message}</p>}
            <StackDiff changes={Changes} stack={stack.Name} />
            {Revision !== stack.Revision && (
              <div>
                <RollBackStack stack={stack} revision={Revision} />
              </div>
            )}
          </div>
        </details>
      ))}
    </Card>
  );
}

function Progress({ count, of }: { count: number; of: number }) {
  return <Meter fraction={count / of} tone={count < of ? 'warn' : 'ok'} label={`${count}/${of}`} />;
}
