import assert from 'node:assert/strict';
import { test } from 'node:test';
import { takeRequested } from '../../../../../manager/workloads/allocator/addresses.ts';
import { VXLAN_IDS_OPTION } from '../../../../../manager/workloads/allocator/vni.ts';
import type { Network } from '../../../../../proto/gen/swarm/objects.ts';
import { Node } from '../../../../../proto/gen/swarm/objects.ts';
import { localStore } from '../../../../support/local-store.ts';
import { World } from './world.ts';

function world(): World {
  return new World(localStore().store);
}

const subnets = (network: Network) => network.ipam?.configs.map(({ subnet }) => subnet);
const vni = (network: Network) => network.driverState?.options[VXLAN_IDS_OPTION];
const ipam = (...configs: { subnet?: string; gateway?: string; range?: string }[]) => ({
  ipam: { configs },
});

test('overlays get /24s of 10/8, gateway .1 and VXLAN ids from 4096', async () => {
  const w = world();
  const ingress = await w.ingress();
  const net = await w.network('net');
  assert.deepEqual(ingress.ipam?.configs, [
    { family: 4, subnet: '10.255.0.0/16', range: '', gateway: '10.255.0.1', reserved: {} },
  ]);
  assert.equal(ingress.ipam?.driver?.name, 'default');
  assert.deepEqual(ingress.driverState, {
    name: 'overlay',
    options: { [VXLAN_IDS_OPTION]: '4096' },
  });
  assert.deepEqual(subnets(net), ['10.0.1.0/24']);
  assert.equal(vni(net), '4097');
});

test('the pools and the size of the cluster are used, in order, until they are used up', async () => {
  const w = world();
  await w.cluster({ defaultAddressPool: ['20.20.0.0/25', '30.30.0.0/26'], subnetSize: 26 });
  assert.deepEqual(subnets(await w.network('a')), ['20.20.0.0/26']);
  assert.deepEqual(subnets(await w.network('b')), ['20.20.0.64/26']);
  assert.deepEqual(subnets(await w.network('c')), ['30.30.0.0/26']);
  await assert.rejects(w.network('d'), {
    code: 'SWM_RESOURCE_EXHAUSTED',
    message: /could not find an available, non-overlapping IPv4 address pool among the defaults/,
  });
  await w.remove('network', 'b');
  assert.deepEqual(subnets(await w.network('e')), ['20.20.0.64/26']);
});

test('an automatic subnet keeps clear of those that users named', async () => {
  const w = world();
  await w.network('a', ipam({ subnet: '10.0.0.0/23' }));
  await w.network('b', ipam({ subnet: '10.0.2.128/25' }));
  assert.deepEqual(subnets(await w.network('c')), ['10.0.3.0/24']);
});

test('a subnet in use is refused, and whose it is', async () => {
  const w = world();
  await w.network('a', ipam({ subnet: '10.9.0.0/16' }));
  await assert.rejects(w.network('b', ipam({ subnet: '10.9.8.0/24' })), {
    code: 'SWM_INVALID_ARGUMENT',
    message:
      'invalid pool request: Pool overlaps with other one on this address space: ' +
      '10.9.8.0/24 overlaps 10.9.0.0/16 of network a (a)',
  });
  await assert.rejects(
    w.network('c', ipam({ subnet: '10.1.0.0/24' }, { subnet: '10.1.0.0/25' })),
    /Pool overlaps with other one on this address space/,
  );
});

test('what a user gives is kept, or refused with what is wrong', async () => {
  const w = world();
  const given = { subnet: '10.5.0.0/24', gateway: '10.5.0.9', range: '10.5.0.128/25' };
  const network = await w.network('a', ipam(given));
  assert.deepEqual(network.ipam?.configs, [{ family: 4, reserved: {}, ...given }]);
  const refused: [{ subnet: string; gateway?: string; range?: string }, RegExp][] = [
    [{ subnet: '10.6.0.5/24' }, /invalid subnet 10.6.0.5\/24: it should be 10.6.0.0\/24/],
    [{ subnet: 'x' }, /invalid subnet x/],
    [{ subnet: '10.6.0.0/31' }, /too small/],
    [{ subnet: '10.6.0.0/24', gateway: '10.7.0.1' }, /invalid gateway 10.7.0.1: it is not in/],
    [{ subnet: '10.6.0.0/24', gateway: 'x' }, /invalid gateway x/],
    [{ subnet: '10.6.0.0/24', range: '10.7.0.0/25' }, /invalid ip-range 10.7.0.0\/25/],
    [{ subnet: '10.6.0.0/24', range: '10.6.0.0/16' }, /invalid ip-range/],
  ];
  for (const [config, message] of refused) {
    await assert.rejects(w.network('b', ipam(config)), { code: 'SWM_INVALID_ARGUMENT', message });
  }
});

test('each IPv4 subnet has a VXLAN id, and named ids are honoured', async () => {
  const w = world();
  const two = await w.network('two', ipam({ subnet: '10.5.0.0/24' }, { subnet: '10.6.0.0/24' }));
  assert.equal(vni(two), '4096,4097');
  const driverConfig = { options: { [VXLAN_IDS_OPTION]: '4098', encrypted: '' } };
  const named = await w.network('named', { driverConfig });
  assert.deepEqual(named.driverState?.options, { [VXLAN_IDS_OPTION]: '4098', encrypted: '' });
  assert.equal(vni(await w.network('next')), '4099');
  await assert.rejects(w.network('again', { driverConfig }), {
    message: 'vxlan id 4098 is already in use by network named (named)',
  });
  await w.remove('network', 'next');
  assert.equal(vni(await w.network('later')), '4100', 'a freed id is reused as late as possible');
  const wrong = { driverConfig: { options: { [VXLAN_IDS_OPTION]: '99999999' } } };
  await assert.rejects(w.network('wrong', wrong), /invalid vxlan id value 99999999/);
});

test('IPv6 gets a unique local /64 beside the IPv4 subnet', async () => {
  const w = world();
  const a = await w.network('a', { ipv6Enabled: true });
  const b = await w.network('b', { ipv6Enabled: true });
  assert.match(subnets(a)?.[1] ?? '', /^fd[0-9a-f]{2}:.*::\/64$/);
  assert.notEqual(subnets(a)?.[1], subnets(b)?.[1]);
  assert.equal(vni(a), '4096', 'one id: only IPv4 subnets have one');
  const given = await w.network('c', { ipv6Enabled: true, ...ipam({ subnet: 'fd00:5::/64' }) });
  assert.deepEqual(
    given.ipam?.configs.map(({ gateway }) => gateway),
    ['10.0.2.1', 'fd00:5::1'],
  );
  const two = ipam({ subnet: '10.8.0.0/24' }, { subnet: '10.9.0.0/24' });
  const paired = subnets(await w.network('d', { ipv6Enabled: true, ...two }));
  assert.equal(new Set(paired).size, 4);
  const torn = { ipv6Enabled: true, ...ipam({ subnet: 'fd00:6::/64' }, { subnet: 'fd00:7::/64' }) };
  await assert.rejects(w.network('e', torn), /as many IPv6 as IPv4 subnets/);
  const narrow = { ipv6Enabled: true, ...ipam({ subnet: 'fd00:8::/124' }) };
  await assert.rejects(w.network('f', narrow), /it has fewer addresses than 10/);
});

test('the range of an IPv6 subnet counts for both families', async () => {
  const w = world();
  const ranged = (range: string) => ({
    ipv6Enabled: true,
    ...ipam({ subnet: 'fd00:5::/64', range }),
  });
  await assert.rejects(w.network('far', ranged('fd00:5::100/120')), /invalid ip-range fd00:5::100/);
  const network = await w.network('near', ranged('fd00:5::80/121'));
  const taken = (...wanted: string[]) =>
    w.store.update((tx) => takeRequested(tx, network, wanted, 'holder'));
  assert.deepEqual(await taken(), ['10.0.0.128/24', 'fd00:5::80/64']);
  await assert.rejects(taken('fd00:5::1:5'), /so the range ends at fd00:5::fe$/);
});

test('a network of IPv6 alone has one subnet of it, which takes none of the IPv4 pools', async () => {
  const w = world();
  const alone = { ipv4Disabled: true, ipv6Enabled: true };
  const own = await w.network('own', alone);
  assert.equal(own.ipam?.configs.length, 1);
  assert.match(subnets(own)?.[0] ?? '', /^fd[0-9a-f]{2}:.*::\/64$/);
  assert.equal(vni(own), '4096');
  assert.deepEqual(subnets(await w.network('next')), ['10.0.0.0/24']);
  const given = { subnet: 'fd00:5::/64', gateway: 'fd00:5::9', range: 'fd00:5::100/120' };
  const named = await w.network('named', { ...alone, ...ipam(given) });
  assert.deepEqual(named.ipam?.configs, [{ family: 6, reserved: {}, ...given }]);
  const refused: [Parameters<typeof ipam>, RegExp][] = [
    [[{ subnet: '10.5.0.0/24' }], /IPv4 has not been enabled/],
    [[{ subnet: 'fd00:5::/80' }], /overlaps fd00:5::\/64 of network named/],
    [[{ subnet: 'fd00:6::/64' }, { subnet: 'fd00:7::/64' }], /must have exactly one subnet, got/],
    [[{ subnet: 'fd00:6::/64', range: 'fd00:6::1:0:0/96' }], /end at fd00:6::ff:fffe/],
  ];
  for (const [configs, message] of refused) {
    await assert.rejects(w.network('x', { ...alone, ...ipam(...configs) }), message);
  }
  await assert.rejects(
    w.network('zero', ipam({ subnet: '0.1.0.0/16' })),
    /begin with 0 are reserved/,
  );
});

test('node-local drivers have nothing of the cluster', async () => {
  const network = await world().network('host', { driverConfig: { name: 'host' } });
  assert.deepEqual(network.driverState, { name: 'host', options: {} });
  assert.equal(network.ipam, undefined);
});

test('the ingress network takes a subnet of the pool if a route overlaps its default', async () => {
  const w = new World(localStore().store);
  const node = Node.fromPartial({ id: 'n', description: { routes: ['10.255.7.0/24'] } });
  await w.store.update((tx) => tx.create('node', node));
  assert.deepEqual(subnets(await w.ingress()), ['10.0.0.0/24']);
});
