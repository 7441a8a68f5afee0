import { useState } from 'preact/hooks';
import type { NetworkRow } from '../../common/api/dashboard.ts';
import { type Annotations, NO_ANNOTATIONS } from '../network/annotations.ts';
import { Diagram } from '../network/diagram.tsx';
import { Probes } from '../network/probes.tsx';
import { topologyOf } from '../network/topology.ts';
import { lookUp } from '../state/names.ts';
import type { Route } from '../state/route.ts';
import { Card, Empty, NotFound, PageHeader, Wrapped } from '../ui/basics.tsx';
import { useSwarm } from '../ui/context.ts';
import { NetworkLink, NodeLink, StackLink } from '../ui/links.tsx';
import { List } from '../ui/list.tsx';

export function Networks() {
  const { networks, services } = useSwarm().tables;
  const all = services.values();
  const serviceCount = ({ id }: NetworkRow) =>
    all.filter(
      ({ networkIds, vips }) => networkIds.includes(id) || vips.some((vip) => vip.networkId === id),
    ).length;
  return (
    <>
      <PageHeader title="Networks" />
      <List
        noun="networks"
        rows={networks.sorted().filter((one) => one.driver === 'overlay' || serviceCount(one) > 0)}
        keyOf={({ id }) => id}
        textOf={(network) => [network.name, kindOf(network), ...network.subnets].join(' ')}
        columns={[
          { title: 'Network', cell: ({ id }) => <NetworkLink id={id} /> },
          { title: 'Type', cell: kindOf },
          { title: 'Subnets', cell: ({ subnets }) => <code>{subnets.join(' ')}</code> },
          { title: 'Nodes', cell: ({ nodes }) => nodes.length },
          { title: 'Services', isWideOnly: true, cell: serviceCount },
          { title: 'Stack', isWideOnly: true, cell: ({ stack }) => <StackLink name={stack} /> },
        ]}
        empty={
          <Empty title="No networks" command="swarmctl network create -d overlay NAME">
            An overlay network connects tasks across nodes.
          </Empty>
        }
      />
    </>
  );
}

export function NetworkPage({ id }: Route) {
  const swarm = useSwarm();
  const [annotations, setAnnotations] = useState<Annotations>(NO_ANNOTATIONS);
  const network = lookUp(swarm.tables.networks, id)[0];
  if (!network) return <NotFound noun="network" section="networks" />;
  const topology = topologyOf(swarm, network);
  const endpoints = topology.nodes.flatMap((node) =>
    node.endpoints.map((endpoint) => ({ ...endpoint, node })),
  );
  return (
    <>
      <PageHeader
        title={network.name}
        section="networks"
        status={{ tone: 'idle', label: kindOf(network) }}
      />
      <Card>
        {topology.nodes.length + topology.services.length > 0 ? (
          <Diagram network={network} topology={topology} annotations={annotations} />
        ) : (
          <Empty
            title="This network exists on no node right now"
            command={`swarmctl service update --network-add ${network.name} SERVICE`}
          >
            An overlay is created on a node with its first endpoint, and removed with its last.
          </Empty>
        )}
      </Card>
      {network.driver === 'overlay' && (
        <Probes network={network} topology={topology} onResult={setAnnotations} />
      )}
      <List
        noun="endpoints"
        title="Endpoints"
        rows={endpoints}
        keyOf={(endpoint) => endpoint.id}
        textOf={({ name, addresses, node }) => [name, node.name, ...addresses].join(' ')}
        columns={[
          { title: 'Task', cell: ({ name }) => <Wrapped text={name} /> },
          { title: 'Addresses', cell: ({ addresses }) => <code>{addresses.join(' ')}</code> },
          { title: 'Node', cell: ({ node }) => <NodeLink id={node.id} /> },
        ]}
        empty={<Empty title="No task is attached" />}
      />
    </>
  );
}

function kindOf({ driver, isIngress, isInternal, isEncrypted }: NetworkRow): string {
  return [driver, isIngress && 'routing mesh', isInternal && 'internal', isEncrypted && 'encrypted']
    .filter(Boolean)
    .join(', ');
}
