// The tables of routes, certificates and entry nodes.
import type { ApiCertificate, ApiRoute } from '../../common/api/routes.ts';
import { href } from '../state/route.ts';
import { stateStatus } from '../state/status.ts';
import { entryNodeRows, type Traffic, trafficOf } from '../state/traffic.ts';
import { Badge, Empty, Note, Time } from '../ui/basics.tsx';
import { NodeLink, ServiceLink } from '../ui/links.tsx';
import { type Column, List } from '../ui/list.tsx';

interface Props {
  readonly routes: readonly ApiRoute[];
}

export function RouteList({ routes, title }: Props & { title?: string }) {
  const rank = ({ State }: ApiRoute) => ['failing', 'pending', 'serving'].indexOf(State);
  return (
    <List<ApiRoute>
      noun="routes"
      title={title}
      rows={routes.toSorted((a, b) => rank(a) - rank(b))}
      keyOf={({ Name, ServiceID }) => `${Name} ${ServiceID}`}
      textOf={({ Name, ServiceName, State, TLS }) => `${Name} ${ServiceName} ${State} ${TLS}`}
      columns={[
        {
          title: 'Route',
          cell: ({ Name, Message }) => (
            <>
              <a class="wrap" href={href('routes', Name)}>
                {Name}
              </a>
              {/* The remedy follows the first sentence, and is on the route's page. */}
              <Note text={Message.replace(/\. .*/, '')} />
            </>
          ),
        },
        { title: 'State', cell: ({ State }) => <Badge {...stateStatus(State)} /> },
        { title: 'Target', isWideOnly: true, cell: (route) => <RouteTarget route={route} /> },
        {
          title: 'Ready tasks',
          isWideOnly: true,
          cell: ({ Port, ReadyTasks }) => (Port ? ReadyTasks : '–'),
        },
        { title: 'TLS', isWideOnly: true, cell: ({ TLS }) => TLS },
        ...trafficColumns(({ Nodes }: ApiRoute) => Nodes && trafficOf(Nodes)),
      ]}
      empty={
        <Empty title="No routes" command="swarmctl service update --route-add web.localhost:80 web">
          A route serves a service over HTTPS by host name, with a certificate. In a Compose file,
          use x-routes.
        </Empty>
      }
    />
  );
}

export function RouteTarget({ route: { ServiceID, ServiceName, Port } }: { route: ApiRoute }) {
  return (
    <ServiceLink
      id={ServiceID}
      label={Port ? `${ServiceName}:${Port}` : `${ServiceName} (redirect)`}
    />
  );
}

export function CertificateList({ certificates }: { certificates: readonly ApiCertificate[] }) {
  const rank = ({ State }: ApiCertificate) => Number(State === 'valid');
  return (
    <List
      noun="certificates"
      title="Certificates"
      rows={certificates.toSorted((a, b) => rank(a) - rank(b))}
      keyOf={({ Host }) => Host}
      textOf={({ Host, State, Source }) => `${Host} ${State} ${Source}`}
      columns={[
        {
          title: 'Host',
          cell: ({ Host, Message }) => (
            <>
              <span class="wrap">{Host}</span>
              <Note text={Message} />
            </>
          ),
        },
        { title: 'State', cell: ({ State }) => <Badge {...stateStatus(State)} /> },
        {
          title: 'Source',
          isWideOnly: true,
          cell: ({ TLS, Source }) => (
            <span class="wrap">{TLS === 'secret' ? `secret ${Source}` : Source}</span>
          ),
        },
        { title: 'Expires', cell: ({ NotAfter }) => <Time at={NotAfter} /> },
        { title: 'Renewal', isWideOnly: true, cell: ({ RenewAt }) => <Time at={RenewAt} /> },
      ]}
      empty={<Empty title="No certificates">All routes have tls=off.</Empty>}
    />
  );
}

export function EntryNodeList({ routes, title = 'Entry nodes' }: Props & { title?: string }) {
  const rows = entryNodeRows(routes);
  return (
    <List
      noun="entry nodes"
      title={title}
      rows={rows}
      keyOf={({ id }) => id}
      textOf={({ name, error }) => `${name} ${error}`}
      columns={[
        {
          title: 'Node',
          cell: ({ id, error }) => (
            <>
              <NodeLink id={id} />
              <Note text={error} />
            </>
          ),
        },
        {
          title: 'State',
          cell: ({ error }) => <Badge {...stateStatus(error ? 'warning' : 'serving')} />,
        },
        ...trafficColumns(({ traffic }: (typeof rows)[number]) => traffic),
      ]}
      empty={
        <Empty title="No entry nodes" command="swarmctl route config">
          No node satisfies the constraints.
        </Empty>
      }
    />
  );
}

export function trafficFacts(traffic: Traffic | undefined): Record<string, string> {
  const count = (value: number | undefined) => value?.toLocaleString('en') ?? '–';
  return {
    Requests: count(traffic?.requests),
    '4xx': count(traffic?.clientErrors),
    '5xx': count(traffic?.serverErrors),
    Latency: traffic?.latencyMs === undefined ? '–' : `${Math.round(traffic.latencyMs)} ms`,
  };
}

function trafficColumns<T>(read: (row: T) => Traffic | undefined): Column<T>[] {
  return Object.keys(trafficFacts(undefined)).map((title) => ({
    title,
    isWideOnly: title !== 'Requests',
    cell: (row) => <span class="nowrap">{trafficFacts(read(row))[title]}</span>,
  }));
}
