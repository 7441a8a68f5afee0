import assert from 'node:assert/strict';
import { once } from 'node:events';
import { get } from 'node:http';
import { test } from 'node:test';
import { ROUTE_LIMITS } from '../../../../common/limits/routes.ts';
import type { RouteStats } from '../../../../netdriver/index.ts';
import { HostCertificate } from '../../../../proto/gen/swarm/routes.ts';
import { withNodes } from '../../../../swarmd/api/entry/node-stats.ts';
import { localProxies, queryNodes } from '../../../../swarmd/api/entry/proxies.ts';
import { eventually } from '../../../support/eventually.ts';
import { settle, VirtualClock } from '../../../support/virtual-clock.ts';
import { testCluster } from '../cluster-api/cluster.ts';
import { user, world } from './access/world.ts';
import { addRoutes, swarmctlAt } from './route-fixture.ts';

function loaded(serviceId: string, spec: string): RouteStats {
  const counters = { backends: 0, requests: 3, responses: { '3xx': 3 }, latencyMs: 1 };
  return {
    route: 'shop.test',
    spec,
    serviceId,
    serviceName: 'a_routed',
    error: '',
    certificateSerial: '0a',
    ...counters,
  };
}

test('routes are found by filter, by name in any spelling, and by URL', async (t) => {
  const { manager, socketPath } = await testCluster(t);
  await addRoutes(manager, 'a', 'shop.test:80 shop.test/api:81,tls=off *.shop.test:80');
  await addRoutes(manager, 'b', 'bücher.test/a:80');
  const cases = {
    'route ls -q': '*.shop.test shop.test shop.test/api xn--bcher-kva.test/a',
    'route ls -q -f stack=b': 'xn--bcher-kva.test/a',
    'route ls -q -f service=b_routed -f state=serving': '',
    'route ls --format {{.URL}} -f host=SHOP.test. -f tls=off': 'http://shop.test/api',
    'route inspect -f {{.Name}} shop.test https://shop.test:443/api/v1?a shop.test/apis':
      'shop.test shop.test/api shop.test',
    'route inspect -f {{.Name}} www.shop.test Bücher.test': '*.shop.test xn--bcher-kva.test/a',
    'cert ls -q -f host=https://Bücher.test/ -f state=pending': 'xn--bcher-kva.test',
    'cert renew -d WWW.shop.test': '*.shop.test',
  };
  const swarmctl = swarmctlAt(socketPath);
  for (const [line, expected] of Object.entries(cases)) {
    const { stdout, stderr } = await swarmctl(line);
    assert.equal(stderr + stdout.trim().replaceAll('\n', ' '), expected, line);
  }
  for (const command of ['route inspect', 'route logs', 'cert renew']) {
    assert.match((await swarmctl(`${command} other.test`)).stderr, /route.* other\.test/);
    assert.match((await swarmctl(`${command} a_routed`)).stderr, /not a host name/);
  }
});

test('a route is pending until every reachable node has loaded it', async (t) => {
  const { manager, worker, cut } = await testCluster(t);
  const id = await addRoutes(manager, 'a', 'host=shop.test,redirect=b.test');
  const issued = {
    serial: 'a',
    source: 'internal',
    notBefore: new Date(),
    notAfter: new Date('2200'),
  };
  await manager.control.store.update((tx) =>
    tx.create('certificate', HostCertificate.fromPartial({ id: 'shop.test', issued })),
  );
  const stats = loaded(id, 'host=shop.test,tls=internal,redirect=b.test');
  manager.node.drivers.proxy.routes = [stats];
  const { proxy } = worker.node.drivers;
  const state = async () => {
    const [{ State, Message, Nodes }] = (await manager.call('GET', '/routes?nodes=1')).json;
    return `${State} ${Message}|${Nodes[1].Requests} ${Nodes[1].Error}`;
  };
  const cases: [Partial<RouteStats>, RegExp][] = [
    [{}, /^serving \|3 $/],
    [{ route: 'other.test' }, /^pending entry node host2: the route is not loaded/],
    [{ serviceId: 'previous' }, /^pending/],
    [{ spec: `${stats.spec},hsts=1d` }, /^pending .*changed route/],
    [{ certificateSerial: '09' }, /^pending .*certificate/],
    [{ error: 'refused' }, /^failing entry node host2: refused/],
    [{ requests: 'many' as never }, /^serving .*must be a number/],
    [{ error: 'x'.repeat(200_000) }, /^serving .*cannot query/],
  ];
  for (const [change, expected] of cases) {
    proxy.routes = [{ ...stats, ...change }];
    assert.match(await state(), expected);
  }
  [proxy.routes, proxy.failure] = [[], 'port 80 is in use'];
  assert.match(await state(), /^failing .*port 80/);
  cut();
  assert.match(await state(), /^serving .*cannot query/);
});

test('a route is pending while its listeners or a stored failure are out of date', async (t) => {
  const { manager, worker } = await testCluster(t);
  const spec = 'host=shop.test,tls=off,redirect=b.test';
  const stats = loaded(await addRoutes(manager, 'a', spec), spec);
  for (const { node } of [manager, worker]) node.drivers.proxy.routes = [stats];
  const state = async () => {
    const [{ State, Message }] = (await manager.call('GET', '/routes?nodes=1')).json;
    return `${State} ${Message}`;
  };
  const report = (condition: object) =>
    manager.control.store.update((tx) => {
      const [node] = tx.all('node');
      tx.update('node', {
        ...node!,
        proxyError: undefined,
        refusedRoutes: undefined,
        ...condition,
      });
    });
  const refusedRoutes = { routes: [{ name: 'shop.test', error: 'weak key' }] };
  for (const condition of [{ proxyError: 'port 80 is in use' }, { refusedRoutes }]) {
    await report(condition);
    assert.match(await state(), /^pending .*recovering/);
  }
  await report({});
  assert.match(await state(), /^serving/);
  await manager.call('POST', '/routes/config', { TrustedProxies: ['10.0.0.0/8'] });
  assert.match(await state(), /^pending .*settings are not loaded/);
});

test("without the cluster API the manager's own proxy decides, which needs a backend", async (t) => {
  const { manager } = await testCluster(t);
  const spec = 'shop.test:80,tls=off';
  manager.node.drivers.proxy.routes = [
    loaded(await addRoutes(manager, 'a', `${spec},check=/up`), spec),
  ];
  const [stored] = (await manager.call('GET', '/routes')).json;
  const components = { clock: new VirtualClock(), proxies: localProxies(manager.node) };
  const [route] = await withNodes(
    components,
    manager.control.store.view((tx) => tx),
    [{ ...stored, State: 'serving' }],
  );
  assert.deepEqual(
    [route?.State, route?.Message],
    ['pending', 'entry node host1: the route has no backend yet'],
  );
  assert.match(route?.Nodes?.[1]?.Error ?? '', /--cluster-api=false/);
});

test('a query of 1,000 silent nodes is bounded in concurrency and time', async () => {
  const clock = new VirtualClock();
  const nodes = Array.from({ length: 1_000 }, (_, i) => ({
    id: `id${i}`,
    name: `n${i}`,
    isDown: i === 0,
  }));
  const asked: string[] = [];
  const failures = queryNodes({ clock }, nodes, ({ name }) => new Promise(() => asked.push(name)));
  await settle();
  assert.deepEqual([asked[0], asked.length], ['n1', ROUTE_LIMITS.queriedNodes.max]);
  await clock.advance(ROUTE_LIMITS.queryTimeout.max * 1_000);
  assert.equal((await failures).size, nodes.length);
});

test("access logs are merged by time, and limited to the caller's stacks", async (t) => {
  const { manager, worker, sockets, objects, actAs, cut } = await world(t);
  await addRoutes(manager, 'a', 'shop.test:80 own.test:80');
  await addRoutes(manager, 'b', 'shop.test/b:80');
  const [first, second] = [manager.node.drivers.proxy, worker.node.drivers.proxy];
  second.log('shop.test', '/previous-owner', 0, objects.b['task']);
  first.log('shop.test', '/a', 1);
  second.log('shop.test/b', '/b', 2);
  first.log('', '/unmatched\n', 3);
  const swarmctl = swarmctlAt(sockets.cluster);
  const paths = async (flags: string) => {
    const { stdout, stderr } = await swarmctl(`route logs --format {{.Path}} ${flags}`.trim());
    return stderr + stdout.trim().replaceAll('\n', ' ');
  };
  actAs(user('admin'));
  assert.equal(await paths('-n 3'), '/a /b /unmatched');
  assert.equal(await paths('-n all shop.test'), '/previous-owner /a /b /unmatched');
  assert.equal(await paths('-n 0'), '');
  assert.match(
    (await swarmctl('route logs -n 1')).stdout,
    /^\S+ host1 192.0.2.1 GET shop.test\/unmatched\S+ 200 5B 0ms -\n$/,
  );
  actAs(user('viewer'));
  assert.match(await paths('shop.test'), /permission denied/);
  actAs(user('operator'));
  assert.deepEqual([await paths(''), await paths('shop.test')], ['/a', '/a']);
  assert.match(await paths('shop.test/b'), /permission denied/);
  second.log('', '/large', 4, '', { Host: 'own.test', Status: 431, Reason: 'headers-too-large' });
  assert.match(
    (await swarmctl('route logs own.test')).stdout,
    / 431 5B 0ms - headers-too-large\n$/,
  );
  cut();
  assert.match(await paths(''), /access log of node host2 is missing.*\n\/a$/);
});

test('a followed log streams from every node, and releases them when the client leaves', async (t) => {
  const { manager, worker, socketPath } = await testCluster(t);
  const proxies = [manager.node.drivers.proxy, worker.node.drivers.proxy];
  const followedBy = (count: number) =>
    eventually(() =>
      assert.deepEqual(
        proxies.map(({ followers }) => followers),
        [count, count],
      ),
    );
  const [response] = await once(
    get({ socketPath, path: '/routes/logs?follow=1&tail=0' }),
    'response',
  );
  await followedBy(1);
  for (const [index, proxy] of proxies.entries()) {
    proxy.log('', '/new', index);
    assert.equal(JSON.parse(String(await once(response, 'data'))).Node, `host${index + 1}`);
  }
  response.destroy();
  await followedBy(0);
});
