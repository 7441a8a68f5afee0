import assert from 'node:assert/strict';
import { test } from 'node:test';
import { numberedSubnet } from '../../../../netdriver/base/dual-stack.ts';
import { Node } from '../../../../proto/gen/swarm/objects.ts';
import { apiBench } from './bench.ts';
import { localNetwork } from './fake-netdriver.ts';

const OVERLAY = { Name: 'ov1', Driver: 'overlay', Attachable: true };

test('a network of IPv6 alone is shown as one, and what only numbers its endpoints is not', async () => {
  const bench = await apiBench();
  const families = { EnableIPv4: false, EnableIPv6: true };
  const Config = [{ Subnet: 'fd00:7::/64', Gateway: 'fd00:7::1' }];
  const body = { ...OVERLAY, ...families, IPAM: { Config } };
  assert.equal((await bench.call('POST', '/networks/create', body)).status, 201);
  const { json } = await bench.call('GET', `/networks/${body.Name}`);
  assert.deepEqual([json.EnableIPv4, json.EnableIPv6, json.IPAM.Config], [false, true, Config]);
  const subnets = [numberedSubnet({ subnet: 'fd00:8::/64', gateway: 'fd00:8::1' })];
  bench.node.drivers.networks.push({ ...localNetwork('d'.repeat(64), 'lan'), subnets });
  const { json: lan } = await bench.call('GET', '/networks/lan');
  const own = [{ Subnet: 'fd00:8::/64', Gateway: 'fd00:8::1' }];
  assert.deepEqual([lan.EnableIPv4, lan.EnableIPv6, lan.IPAM.Config], [false, true, own]);
  const Options = {
    'com.docker.network.enable_ipv4': 'false',
    'com.docker.network.enable_ipv6': 'true',
  };
  await bench.call('POST', '/networks/create', { ...OVERLAY, Name: 'of-a-stack', Options });
  const { json: stacked } = await bench.call('GET', '/networks/of-a-stack');
  assert.deepEqual([stacked.EnableIPv4, stacked.EnableIPv6], [false, true]);
  const IPAM = { Config: [{ Subnet: '10.7.0.0/24' }] };
  const torn = await bench.call('POST', '/networks/create', { Name: 'x', ...families, IPAM });
  assert.match(torn.json.message, /10.7.0.0\/24: IPv4 has not been enabled for this network/);
});

test('everything that is wrong with the addresses is said at once', async () => {
  const { call } = await apiBench();
  const { status, json } = await call('POST', '/networks/create', {
    Name: 'x',
    IPAM: {
      Config: [
        { Subnet: '10.1.2.3/16', Gateway: '10.2.0.1', IPRange: '10.0.0.0/8' },
        { Subnet: 'nonsense' },
        { Subnet: 'fd00::/64' },
        { Subnet: '10.5.0.0/24', AuxiliaryAddresses: { printer: '10.6.0.1' } },
      ],
    },
  });
  assert.equal(status, 400);
  assert.deepEqual(json.message.split('\n'), [
    'invalid network config:',
    'invalid subnet 10.1.2.3/16: it should be 10.1.0.0/16',
    'invalid ip-range 10.0.0.0/8: CIDR block is bigger than its parent subnet 10.1.2.3/16',
    "invalid gateway 10.2.0.1: parent subnet 10.1.2.3/16 doesn't contain this address",
    'invalid subnet nonsense: invalid CIDR block notation',
    'invalid subnet fd00::/64: IPv6 has not been enabled for this network',
    "invalid auxiliary address 10.6.0.1: parent subnet 10.5.0.0/24 doesn't contain this address",
  ]);
});

test('addresses are given by the engine alone', async () => {
  const { call } = await apiBench();
  for (const [Driver, refusal] of [
    ['bridge', 404],
    ['overlay', 400],
  ]) {
    const body = { Name: 'x', Driver, IPAM: { Driver: 'infoblox' } };
    const { status, json } = await call('POST', '/networks/create', body);
    assert.deepEqual([status, json.message], [refusal, 'plugin "infoblox" not found']);
  }
});

test('a subnet that a node has a route to is given, with a warning', async () => {
  const bench = await apiBench();
  await bench.control.store.update((tx) => {
    const description = { hostname: 'host2', routes: ['10.7.0.0/16'] };
    tx.create('node', Node.fromPartial({ id: 'n2', description }));
  });
  const IPAM = { Config: [{ Subnet: '10.7.1.0/24' }] };
  const { status, json } = await bench.call('POST', '/networks/create', { ...OVERLAY, IPAM });
  assert.equal(status, 201);
  const warning =
    /^the subnet 10.7.1.0\/24 of network ov1 overlaps the route to 10.7.0.0\/16 of node host2/;
  assert.match(json.Warning, warning);
  const info = await bench.call('GET', '/info');
  assert.match(info.json.Warnings[0], /^WARNING: the subnet 10.7.1.0/);
  for (let i = 2; i < 9; i += 1) {
    const more = { Name: `ov${i}`, IPAM: { Config: [{ Subnet: `10.7.${i}.0/24` }] } };
    await bench.call('POST', '/networks/create', { ...OVERLAY, ...more });
  }
  const { Warnings } = (await bench.call('GET', '/info')).json;
  assert.equal(Warnings.length, 6);
  assert.equal(Warnings[5], 'WARNING: 3 more subnets overlap routes of nodes');
});

test('the number of subnets is checked before their addresses are parsed', async () => {
  const { call } = await apiBench();
  const IPAM = { Config: Array.from({ length: 100 }, () => ({ Subnet: 'nonsense' })) };
  const { json } = await call('POST', '/networks/create', { Name: 'x', IPAM });
  assert.match(json.message, /^IPAM.Config: 100 is over the limit of 64/);
});
