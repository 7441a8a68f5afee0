import assert from 'node:assert/strict';
import { test } from 'node:test';
import { misroutesIn } from '../../../../netdriver/diagnostics/misroutes.ts';
import {
  KernelError,
  type Link,
  type LinkAddress,
  type NamespaceState,
  type NextHop,
} from '../../../../netdriver/kernel/types.ts';

const NOTHING = { links: [], addresses: [], routes: [], rules: [] };
const ADDRESSES = [
  { dev: 'eth0', address: '10.0.1.7/24' },
  { dev: 'eth0', address: '10.0.1.2/32' },
  { dev: 'eth1', address: '172.18.0.2/16' },
];

/** A namespace whose kernel sends everything to one place. */
function kernel(
  hop: Partial<NextHop> | string,
  {
    settings = {},
    ipv6 = [],
    links = [],
    neighbours = [],
  }: {
    settings?: Record<string, string>;
    ipv6?: LinkAddress[];
    links?: Link[];
    neighbours?: { ip: string; mac: string }[];
  } = {},
) {
  const state: NamespaceState = {
    ...NOTHING,
    links,
    addresses: ADDRESSES,
    ipv6: { ...NOTHING, addresses: ipv6 },
    ndpProxies: [],
    withoutLinkLocal: [],
  };
  return {
    state: () => state,
    peerEntries: () => ({ neighbours, fdb: [] }),
    sysctl: (_: string, key: string) => settings[key],
    nextHop: (): NextHop => {
      if (typeof hop === 'string') throw new KernelError(hop, 'no way');
      return { dev: 'eth0', via: undefined, source: '', ...hop };
    },
  };
}

const way = { netns: 'lb_n', address: '10.0.1.3' };

test('what leads to the network of an address is no detour, and all else is', () => {
  assert.deepEqual(misroutesIn(kernel({}), [way, { ...way, address: '192.0.2.1' }]), []);
  assert.deepEqual(misroutesIn(kernel({ dev: 'eth1' }), [way]), [
    { ...way, leads: 'eth1', network: 'eth0' },
  ]);
  assert.deepEqual(misroutesIn(kernel({ via: '10.0.1.1' }), [way]), [
    { ...way, leads: 'the router 10.0.1.1', network: 'eth0' },
  ]);
  assert.deepEqual(misroutesIn(kernel('EINVAL'), [way]), [{ ...way, failure: 'EINVAL' }]);
  assert.deepEqual(misroutesIn(kernel({ dev: 'lo' }), [{ ...way, address: '10.0.1.2' }]), []);
  const ipv6 = [{ dev: 'eth0', address: 'fd00:1::7/64' }];
  const astray = misroutesIn(kernel({ dev: 'eth1' }, { ipv6 }), [{ ...way, address: 'fd00:1::3' }]);
  assert.equal(astray[0]?.network, 'eth0');
});

test('settings of one device count where packets of others pass', () => {
  const settings = { 'net/ipv4/conf/eth0/forwarding': '0', 'net/ipv4/conf/eth0/rp_filter': '1' };
  const told = (netns: string, forwards: boolean) =>
    misroutesIn(kernel({}, { settings }), [{ ...way, netns, forwards }]).map((one) => one.setting);
  assert.deepEqual(told('lb_n', false), []);
  assert.deepEqual(told('lb_n', true), [
    'net.ipv4.conf.eth0.forwarding=0',
    'net.ipv4.conf.eth0.rp_filter=1',
  ]);
  assert.deepEqual(told('', true), ['net.ipv4.conf.eth0.forwarding=0']);
});

test('a device that carries too little, a fixed neighbour and a family that is off are told', () => {
  const eth0: Link = {
    ...{ index: 2, name: 'eth0', kind: '', mac: '', mtu: 1200, up: true, operUp: true },
    ...{ master: 0, isolated: false, badSettings: ['arp off'], vni: undefined },
  };
  const host = { netns: '', address: '10.0.1.3' };
  const told = (more: object, asked: object = host) =>
    misroutesIn(kernel({}, more), [{ ...host, ...asked }]).map(({ device, neighbour }) => {
      return neighbour ?? device?.is;
    });
  assert.deepEqual(told({ links: [eth0] }), ['arp off']);
  assert.deepEqual(told({ links: [eth0] }, { bytes: 1500 }), ['mtu 1200', 'arp off']);
  const at = (mac: string) => ({ neighbours: [{ ip: host.address, mac }] });
  assert.deepEqual(told(at('02:42:0a:00:01:03')), [], 'swarmd has written this one');
  assert.deepEqual(told(at('02:00:00:00:00:01')), ['10.0.1.3 dev eth0 lladdr 02:00:00:00:00:01']);
  const settings = { 'net/ipv6/conf/eth0/disable_ipv6': '1' };
  const lost = kernel('ENETUNREACH', { settings, links: [eth0] });
  assert.deepEqual(
    misroutesIn(lost, [{ netns: '', address: 'fd00::1' }]).map(({ setting }) => setting),
    ['net.ipv6.conf.eth0.disable_ipv6=1'],
  );
  const once = { 'net/ipv6/conf/all/disable_ipv6': '1' };
  const [found] = misroutesIn(kernel('EHOSTUNREACH', { settings: once, links: [eth0] }), [
    { netns: '', address: 'fd00::1' },
  ]);
  assert.equal(found?.failure, 'EHOSTUNREACH', 'the device has the family again');
});

test('a source that is gone is told from a route that is', () => {
  const from = (source: string) =>
    misroutesIn(kernel('ENETUNREACH'), [{ ...way, flow: { source, port: 4789 } }])[0]?.lacksSource;
  assert.deepEqual([from('10.0.1.7'), from('10.0.1.8')], [undefined, true]);
});
