import assert from 'node:assert/strict';
import { test } from 'node:test';
import { prefixesElsewhere } from '../../../../netdriver/bridge/host-routes.ts';
import { RouteReport } from '../../../../netdriver/drift/route-report.ts';
import { LOCAL_TABLE, type Route } from '../../../../netdriver/kernel/types.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

const route = (to: string, dev = 'eth0', table = 254): Route => ({
  to,
  dev,
  table,
  via: undefined,
});

test('routes to everywhere, to this host and over our bridges do not count', () => {
  const routes = [
    route('0.0.0.0/0'),
    route('0.0.0.0/1', 'tun0'),
    route('128.0.0.0/1', 'tun0'),
    route('10.8.0.0/16', 'tun0', 51820),
    route('10.8.0.0/16'),
    route('172.18.0.0/16', 'swarm_gwbridge'),
  ];
  const ipv6 = [route('2000::/3'), route('fd00:1::/64'), route('fd00:1::5/128', 'lo', LOCAL_TABLE)];
  assert.deepEqual(prefixesElsewhere([...routes, ...ipv6], new Set(['swarm_gwbridge'])), [
    '10.8.0.0/16',
    'fd00:1::/64',
  ]);
});

test('changes are told, and those that follow soon are told later', async () => {
  const clock = new VirtualClock();
  let routes = ['10.8.0.0/24', '10.0.0.0/8'];
  const report = new RouteReport({
    addresses: () => [],
    clock,
    networks: { routesElsewhere: () => [...routes] },
  });
  const told: (readonly string[])[] = [];
  report.onChange(() => told.push(report.routes));
  report.follow();
  report.follow();
  assert.deepEqual(told, [['10.0.0.0/8', '10.8.0.0/24']]);
  for (const next of ['10.9.0.0/24', '10.7.0.0/24']) {
    routes = [next];
    report.follow();
  }
  assert.equal(told.length, 1);
  await clock.advance(10_000);
  assert.deepEqual(told.slice(1), [['10.7.0.0/24']]);
  report.stop();
});

test('of a router that knows the whole internet the shortest prefixes are told', () => {
  const many = Array.from({ length: 1000 }, (_, i) => `11.${i >> 8}.${i & 255}.0/24`);
  const networks = { routesElsewhere: () => [...many, '10.0.0.0/8'] };
  const report = new RouteReport({ addresses: () => [], clock: new VirtualClock(), networks });
  report.follow();
  assert.equal(report.routes.length, 256);
  assert.equal(report.routes[0], '10.0.0.0/8');
});
