import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Link, LOCAL_TABLE } from '../../../netdriver/kernel/types.ts';
import { differences } from './differences.ts';
import { expectedFacts, type Swarm } from './expected.ts';
import { type HostSight, type Namespace, seenFacts } from './seen.ts';

const INGRESS = 'ingressnetwork';
const BACK = 'backnetwork';
const endpoint = (host: string, networkId: string, address: string) => ({
  host,
  networkId,
  address,
});
const containerOn = (host: string, id: string, address: string) => ({
  host,
  id,
  name: `web.${id}`,
  onHostNetwork: false,
  endpoints: [endpoint(host, BACK, address)],
});

/** A service with a task on each of two hosts. */
const swarm: Swarm = {
  hosts: new Map([
    ['one', '192.168.77.11'],
    ['two', '192.168.77.12'],
  ]),
  ingressId: INGRESS,
  ingressSubnets: [
    {
      ...{ subnet: '10.0.0.0/24', gateway: '10.0.0.1' },
      ipv6: { subnet: 'fd00::/64', gateway: 'fd00::1' },
    },
  ],
  containers: [containerOn('one', 'aaa', '10.0.1.3'), containerOn('two', 'bbb', '10.0.1.4')],
  balancers: [
    endpoint('one', INGRESS, '10.0.0.2'),
    endpoint('two', INGRESS, '10.0.0.3'),
    endpoint('one', BACK, '10.0.1.5'),
    endpoint('two', BACK, '10.0.1.6'),
  ],
  virtualIps: [{ networkId: BACK, address: '10.0.1.2' }],
};

const link = (index: number, name: string, kind = 'veth', master = 0): Link => {
  const vni = kind === 'vxlan' ? 4097 : undefined;
  return {
    index,
    name,
    kind,
    mac: '',
    mtu: 1450,
    up: true,
    operUp: true,
    master,
    vni,
    isolated: false,
    badSettings: [],
  };
};
const mac = (address: string) => `mac of ${address}`;

function overlay(name: string, subnet: string, ports: number, peers: readonly string[]): Namespace {
  const veths = Array.from({ length: ports }, (_, i) => link(4 + i, `veth${i}`, 'veth', 2));
  return {
    name,
    links: [link(2, 'br0', 'bridge'), link(3, 'vxlan0', 'vxlan', 2), ...veths],
    addresses: [{ dev: 'br0', address: `${subnet}.1/24` }],
    routes: [{ to: `${subnet}.0/24`, via: undefined, dev: 'br0', table: 254 }],
    peers: {
      neighbours: peers.map((ip) => ({ ip, mac: mac(ip) })),
      fdb: peers.map((ip) => ({ mac: mac(ip), vtep: '192.168.77.12' })),
    },
  };
}

/** With the virtual addresses that it answers for. */
function attached(
  name: string,
  subnet: string,
  address: string,
  ...virtual: readonly string[]
): Namespace {
  const way = { via: undefined, dev: 'eth0' };
  return {
    name,
    links: [link(2, 'eth0')],
    addresses: [{ dev: 'eth0', address }],
    routes: [
      { to: `${subnet}.0/24`, ...way, table: 254 },
      ...virtual.map((to) => ({ to, ...way, table: LOCAL_TABLE })),
    ],
    peers: { neighbours: [], fdb: [] },
  };
}

/** Host one as it should be. */
const sight: HostSight = {
  host: 'one',
  running: ['web.aaa'],
  shims: ['aaa'],
  namespaces: [
    overlay('1-ingressnet', '10.0.0', 1, ['10.0.0.3', 'fd00::3']),
    attached('ingress_sbox', '10.0.0', '10.0.0.2/24'),
    overlay('1-backnetwor', '10.0.1', 2, ['10.0.1.4', '10.0.1.6']),
    attached('lb_backnetwo', '10.0.1', '10.0.1.5/24', '10.0.1.2/32'),
    attached('aaa', '10.0.1', '10.0.1.3/24'),
  ],
};

/** What is told of host one when it is seen like this. */
function told(seen: HostSight): string[] {
  const ofOne = [...expectedFacts(swarm)].filter(([subject]) => subject.startsWith('one '));
  return differences(new Map(ofOne), seenFacts(seen));
}

/** The same host with one of its namespaces changed. */
const changed = (name: string, change: (netns: Namespace) => Namespace): HostSight => ({
  ...sight,
  namespaces: sight.namespaces.map((netns) => (netns.name === name ? change(netns) : netns)),
});

test('a host that is as it should be differs in nothing', () => {
  assert.deepEqual(told(sight), []);
});

test('a container that died is missed with its shim and its namespace', () => {
  const namespaces = sight.namespaces.filter(({ name }) => name !== 'aaa');
  assert.deepEqual(told({ ...sight, running: [], shims: [], namespaces }), [
    'one 1-backnetwor endpoints: missing 10.0.1.3',
    'one containers: missing web.aaa',
    'one namespaces: missing aaa',
    'one shims: missing aaa',
  ]);
});

test('what nobody needs any more is told as well', () => {
  const stray = attached('ccc', '10.0.1', '10.0.1.9/24');
  assert.deepEqual(told({ ...sight, namespaces: [...sight.namespaces, stray] }), [
    'one 1-backnetwor endpoints: not expected 10.0.1.9',
    'one namespaces: not expected ccc',
  ]);
});

test('a neighbour needs a forwarding entry, and the other way round', () => {
  const withPeers = (peers: Partial<Namespace['peers']>) =>
    told(changed('1-backnetwor', (n) => ({ ...n, peers: { ...n.peers, ...peers } })));
  const peers = sight.namespaces[2]!.peers;
  assert.deepEqual(withPeers({ fdb: peers.fdb.slice(1) }), [
    'one 1-backnetwor peers: missing 10.0.1.4 at 192.168.77.12; not expected 10.0.1.4 at no node',
  ]);
  assert.deepEqual(withPeers({ neighbours: peers.neighbours.slice(1) }), [
    'one 1-backnetwor peers: missing 10.0.1.4 at 192.168.77.12; ' +
      'not expected mac of 10.0.1.4 at 192.168.77.12',
  ]);
});

test('devices that are down and routes that are gone are told', () => {
  const down = (name: string, dev: string) =>
    told(
      changed(name, (netns) => ({
        ...netns,
        links: netns.links.map((each) =>
          each.name === dev ? { ...each, up: false, operUp: false } : each,
        ),
      })),
    );
  assert.deepEqual(down('1-backnetwor', 'br0'), [
    'one 1-backnetwor devices: missing br0; not expected br0 (down)',
  ]);
  assert.deepEqual(down('1-backnetwor', 'veth0'), [
    'one 1-backnetwor devices: missing 2 endpoints; not expected 1 endpoints',
  ]);
  assert.deepEqual(told(changed('aaa', (netns) => ({ ...netns, routes: [] }))), [
    'one 1-backnetwor endpoints: missing 10.0.1.3; not expected 10.0.1.3 (no route)',
  ]);
});
