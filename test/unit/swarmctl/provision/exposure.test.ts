import assert from 'node:assert/strict';
import { test } from 'node:test';
import type {
  EndpointPort,
  NodeObject,
  ServiceObject,
} from '../../../../common/api/docker/objects.ts';
import {
  type NodeState,
  openPorts,
} from '../../../../swarmctl/cluster/provision/exposure/open-ports.ts';
import {
  type CheckedPort,
  exposureTable,
  exposureWarnings,
} from '../../../../swarmctl/cluster/provision/exposure/report.ts';
import {
  type Outcome,
  targetsFor,
  targetsOf,
} from '../../../../swarmctl/cluster/provision/exposure/targets.ts';
import type { Facts } from '../../../../swarmctl/cluster/provision/facts/facts.ts';
import { fresh, installed, runningCluster } from './machines.ts';

const Listeners = Object.entries({ Raft: 2377, gossip: 7946, metrics: 9323, dashboard: 8443 }).map(
  ([Name, Port]) => ({ Name, Port, Protocol: 'tcp' }),
);

function member(n: number, ...listeners: string[]): Facts {
  const addresses = [`address 203.0.113.${n} 24 eth0 1500`, `address 10.0.0.${n} 24 eth1 1500`];
  return installed(
    fresh(n, ...addresses, ...listeners.map((line) => `listener ${line}`)),
    'active',
  );
}

function service(Name: string, ...ports: Partial<EndpointPort>[]): ServiceObject {
  const Ports = ports.map((port) => ({
    Protocol: 'tcp',
    PublishMode: 'ingress',
    TargetPort: 80,
    ...port,
  }));
  return { ID: Name, Spec: { Name }, Endpoint: { Ports } } as unknown as ServiceObject;
}

/** Every TCP connection has the outcome that `connect` returns. */
function checked(
  members: readonly Facts[],
  state: Partial<NodeState> = {},
  connect = (_ip: string): Outcome => 'open',
): CheckedPort[] {
  const cluster = state.cluster ?? runningCluster(members, {}, { Filter: 'enforce' });
  return members.flatMap((facts, index) => {
    const base = cluster.nodes[index] as NodeObject;
    const node = { ...base, Description: { ...base.Description, Listeners } };
    const ports = openPorts({
      services: [],
      containers: [],
      routePorts: [80, 443],
      ...state,
      cluster,
      facts,
      node,
    });
    return ports.map((port) => {
      const ips = port.protocol === 'tcp' ? targetsFor(port, targetsOf(facts, [])) : [];
      const outcomes = new Map(ips.map((ip) => [ip, connect(ip)]));
      return { ...port, node: facts.hostname, isManager: index < 3, outcomes };
    });
  });
}

const rowsOf = (ports: readonly CheckedPort[]) =>
  exposureTable(ports)
    .split('\n')
    .slice(1)
    .map((row) => row.replace(/ {3,}/g, '|'));

test('a hundred equal nodes have one row per port, and an odd one its own', () => {
  const common = [
    'tcp 22 0.0.0.0 sshd',
    'tcp 22 :: sshd',
    'tcp 7946 0.0.0.0 swarmd',
    'tcp 443 :: haproxy',
  ];
  const unlisted = [
    'udp 4789 0.0.0.0',
    'udp 53 127.0.0.53 resolved',
    'tcp 25 ::1 exim4',
    'udp 40000 0.0.0.0 swarmd',
  ];
  const members = Array.from({ length: 100 }, (_, i) => {
    const own = i < 3 ? ['tcp 2377 0.0.0.0 swarmd'] : i === 6 ? ['tcp 8443 :: nginx'] : [];
    return member(i + 1, ...common, ...unlisted, ...own, `tcp 9323 10.0.0.${i + 1} swarmd`);
  });
  const ports = checked(members);
  assert.deepEqual(rowsOf(ports), [
    '22/tcp|all|all|sshd|anyone: SSH is never filtered|open',
    '443/tcp|all|all|routes|anyone, or as each route allows|open',
    '2377/tcp|all IPv4|managers|swarmd: Raft|mutual TLS, or a join token|open',
    "4789/udp|all|all|VXLAN|members' source addresses|-",
    '7946/tcp|all IPv4|all|swarmd: gossip|mutual TLS|open',
    '8443/tcp|all|vm7|process nginx|anyone: swarmd does not filter it|open',
    '9323/tcp|10.0.0.1, 10.0.0.2 and 98 more|all|swarmd: metrics|anyone|-',
  ]);
  assert.deepEqual(exposureWarnings(ports), []);
});

test('the VXLAN row follows what is in effect', () => {
  const members = [member(1, 'udp 4792 0.0.0.0')];
  const rows = (status: Parameters<typeof runningCluster>[2]) =>
    rowsOf(
      checked(members, { cluster: runningCluster(members, { Encryption: 'wireguard' }, status) }),
    ).join();
  assert.match(rows({ Encryption: 'sending' }), /VXLAN\|anyone: the filter only reports/);
  assert.match(rows({ Encryption: 'on' }), /VXLAN\|nothing: .*4792\/udp.*WireGuard\|members' keys/);
});

test('published ports have their owner, addresses and allow list', () => {
  const services = [
    service('range', ...[3000, 3001, 3002].map((PublishedPort) => ({ PublishedPort }))),
    service('admin', { PublishedPort: 9000, HostAddresses: ['eth1', '127.0.0.1'] }),
    service('elsewhere', { PublishedPort: 9001, HostAddresses: ['10.0.0.2'] }),
    service('db', { PublishMode: 'host', TargetPort: 5432, Allow: ['198.51.100.0/24'] }),
  ];
  const binding = (IP: string, PublicPort: number, PrivatePort: number) => ({
    IP,
    PublicPort,
    PrivatePort,
    Type: 'tcp',
  });
  const containers: NodeState['containers'] = [
    {
      Names: ['/db.1'],
      Labels: { 'com.docker.swarm.service.id': 'db' },
      Ports: [binding('0.0.0.0', 32768, 5432)],
    },
    {
      Names: ['/solo'],
      Labels: {},
      Ports: [binding('0.0.0.0', 8084, 80), binding('127.0.0.1', 8085, 80)],
    },
  ];
  const ports = checked([member(1, 'tcp 3000 :: swarmd', 'tcp 8084 0.0.0.0 swarmd')], {
    services,
    containers,
  });
  assert.deepEqual(rowsOf(ports.filter(({ protocol }) => protocol === 'tcp')), [
    '3000-3002/tcp|all|vm1|service range|anyone|open',
    '8084/tcp|all IPv4|vm1|container solo|anyone|open',
    '9000/tcp|10.0.0.1|vm1|service admin|anyone|-',
    '32768/tcp|all|vm1|service db|only 198.51.100.0/24|open',
  ]);
  assert.deepEqual(exposureWarnings(ports), []);
});

test('a database, the metrics and Docker get a remedy, unless a firewall blocks every family', () => {
  const base = member(1, 'tcp 9323 :: swarmd', 'tcp 4243 :: dockerd', 'tcp 6379 :: redis-server');
  const facts = {
    ...base,
    addresses: [...base.addresses, { ip: '2001:db8::1', prefix: 64, device: 'eth0', mtu: 1500 }],
  };
  const services = [service('db', { PublishedPort: 15432, TargetPort: 5432 })];
  const ports = (ipv6: Outcome) =>
    checked([facts], { services }, (ip) => (ip.includes(':') ? ipv6 : 'no answer'));
  const text = (ipv6: Outcome) =>
    exposureWarnings(ports(ipv6))
      .map((each) => `${each.text}. ${each.remedy}`)
      .join('\n');
  for (const remedy of [
    /9323.*metrics-addr/,
    /4243.*root/,
    /6379.*Redis/,
    /15432.*PostgreSQL.*--publish-rm 5432\/tcp db.*allow=/,
  ]) {
    assert.match(text('open'), remedy);
  }
  assert.match(rowsOf(ports('open')).join(), /IPv4 no answer, IPv6 open/);
  assert.match(text('not tested'), /unless a firewall blocks it/);
  assert.equal(text('refused'), '');
});

test('the client connects only to addresses that are known to be the node', () => {
  const facts = {
    ...fresh(1, 'address 10.0.0.1 24 eth0 1500', 'address 192.168.1.1 24 eth1 1500'),
    sshAddress: '10.0.0.1',
  };
  assert.deepEqual(targetsOf(facts, []), []);
  assert.deepEqual(targetsOf(facts, ['192.168.9.9']), []);
  assert.deepEqual(targetsOf(facts, ['203.0.113.1', '203.0.113.2']), []);
  assert.deepEqual(targetsOf(facts, ['10.0.0.1']), [{ ip: '10.0.0.1', local: '10.0.0.1' }]);
  assert.deepEqual(targetsOf(facts, ['203.0.113.1']), [{ ip: '203.0.113.1', local: '10.0.0.1' }]);
});
