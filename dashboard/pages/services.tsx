import type { ServiceRow } from '../../common/api/dashboard.ts';
import { spacedBinarySize } from '../../common/formats/units.ts';
import { portText, withoutDigest } from '../state/format.ts';
import { href, NEW_SERVICE } from '../state/route.ts';
import { isRollingOut, serviceStatus, tasksTone } from '../state/status.ts';
import { Badge, Empty, Lines, NameLink, PageHeader, Time, Wrapped } from '../ui/basics.tsx';
import { Meter } from '../ui/charts.tsx';
import { useMayCreate, useSwarm } from '../ui/context.ts';
import { ServiceLink, StackLink } from '../ui/links.tsx';
import { List } from '../ui/list.tsx';

export function Services() {
  const swarm = useSwarm();
  const statusOf = (service: ServiceRow) => serviceStatus(service, swarm.healthOf(service.id));
  const portsOf = ({ ports }: ServiceRow) => ports.map(portText).join(' ');
  const rank = (service: ServiceRow) => ['warn', 'bad'].indexOf(statusOf(service).tone);
  return (
    <>
      <PageHeader title="Services">
        {useMayCreate() && (
          <a class="button primary" href={href('services', NEW_SERVICE)}>
            New service
          </a>
        )}
      </PageHeader>
      <List
        noun="services"
        rows={swarm.longRunningServices().sort((a, b) => rank(b) - rank(a))}
        keyOf={({ id }) => id}
        textOf={(one) =>
          [
            one.name,
            one.stack,
            withoutDigest(one.image),
            statusOf(one).label,
            portsOf(one),
            ...one.routes,
          ].join(' ')
        }
        columns={[
          {
            title: 'Service',
            cell: ({ id, image }) => (
              <>
                <ServiceLink id={id} />
                <div class="muted small">
                  <Wrapped text={withoutDigest(image)} />
                </div>
              </>
            ),
          },
          { title: 'Status', cell: (service) => <Badge {...statusOf(service)} /> },
          { title: 'Replicas', cell: (service) => <Replicas service={service} /> },
          { title: 'Memory', cell: ({ id }) => <Memory id={id} /> },
          { title: 'Routes and ports', cell: ({ id }) => <Endpoints id={id} /> },
          { title: 'Stack', isWideOnly: true, cell: ({ stack }) => <StackLink name={stack} /> },
          { title: 'Updated', isWideOnly: true, cell: ({ updatedAt }) => <Time at={updatedAt} /> },
        ]}
        empty={
          <Empty title="No services" command="swarmctl service create --name web -p 8080:80 nginx">
            A service keeps replicas of a container running.
          </Empty>
        }
      />
    </>
  );
}

/** Of all its tasks. */
export function Memory({ id }: { id: string }) {
  const { usage, tables } = useSwarm();
  const bytes = usage.memoryOf(id);
  if (bytes === undefined) return null;
  const isPartial = tables.tasks
    .where('serviceId', id)
    .some(({ state, nodeId }) => state === 'running' && usage.latest(nodeId)?.error);
  return (
    <span class="nowrap" title={isPartial ? 'A node with its tasks does not respond.' : undefined}>
      {isPartial && '≥ '}
      {spacedBinarySize(bytes)}
    </span>
  );
}

export function Endpoints({ id }: { id: string }) {
  const { routes = [], ports = [] } = useSwarm().tables.services.get(id) ?? {};
  const links = routes.map((name) => (
    <NameLink key={name} href={href('routes', name)} text={name} />
  ));
  const published = ports.map(portText).map((text) => <code key={text}>{text}</code>);
  return <Lines items={[...links, ...published]} />;
}

/** Running and completed replicas, or the updated ones during a rollout. */
export function Replicas({ service }: { service: ServiceRow }) {
  const { running, completed, desired, upToDate, progress } = service;
  if (isRollingOut(service)) {
    return (
      <Meter fraction={upToDate / desired} tone="busy" label={`${upToDate}/${desired} updated`} />
    );
  }
  const done = service.isStopped ? running : running + completed;
  const label = `${done}/${desired}${progress === 'completed' ? ' completed' : ''}`;
  return <Meter fraction={done / desired} tone={tasksTone([service])} label={label} />;
}
