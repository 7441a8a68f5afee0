import type { ServiceRow } from '../../common/dashboard.ts';
import { portText, withoutDigest } from '../state/format.ts';
import { href, NEW_SERVICE } from '../state/route.ts';
import { isRollingOut, serviceStatus } from '../state/status.ts';
import { Badge, Empty, PageHeader, Time } from '../ui/basics.tsx';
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
          [one.name, one.stack, withoutDigest(one.image), statusOf(one).label, portsOf(one)].join(
            ' ',
          )
        }
        columns={[
          { title: 'Service', cell: ({ id, name }) => <ServiceLink id={id} label={name} /> },
          { title: 'Status', cell: (service) => <Badge {...statusOf(service)} /> },
          { title: 'Replicas', cell: (service) => <Replicas service={service} /> },
          { title: 'Stack', isWideOnly: true, cell: ({ stack }) => <StackLink name={stack} /> },
          {
            title: 'Image',
            isWideOnly: true,
            cell: ({ image }) => <code class="wrap">{withoutDigest(image)}</code>,
          },
          { title: 'Ports', isWideOnly: true, cell: (service) => <code>{portsOf(service)}</code> },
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

/** Running replicas, or the updated ones during a rollout. */
export function Replicas({ service }: { service: ServiceRow }) {
  const { running, desired, upToDate } = service;
  if (isRollingOut(service)) {
    return (
      <Meter fraction={upToDate / desired} tone="busy" label={`${upToDate}/${desired} updated`} />
    );
  }
  const tone = running < desired ? 'warn' : 'ok';
  return <Meter fraction={running / desired} tone={tone} label={`${running}/${desired}`} />;
}
