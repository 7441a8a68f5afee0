import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Secret } from '../../../../../proto/gen/swarm/objects.ts';
import { pemFor } from '../../../../support/route-secrets.ts';
import { constrain, failOrder, HOST, issue, routedWorld } from '../findings/route-world.ts';

test('a failed renewal fires once, through retries and a failover, until it succeeds', async (t) => {
  const world = await routedWorld(t);
  await issue(world);
  await failOrder(world);
  assert.deepEqual(await world.after(110), []);
  assert.deepEqual(await world.after(20), [`firing certificate-failed ${HOST}`]);
  await failOrder(world, 'changed');
  await world.failover();
  assert.equal((await world.after(200)).length, 1);
  await issue(world);
  assert.deepEqual((await world.after(10)).slice(1), [`resolved certificate-failed ${HOST}`]);
});

test('a failed first order is also an outage; both end with the service', async (t) => {
  const world = await routedWorld(t);
  await failOrder(world);
  assert.deepEqual(await world.after(130), [
    'firing not-serving web',
    `firing certificate-failed ${HOST}`,
  ]);
  await world.store.update((tx) => tx.remove('service', 'webid'));
  assert.deepEqual((await world.after(40)).slice(2), [
    `resolved certificate-failed ${HOST}`,
    'resolved not-serving web',
  ]);
});

test('expiry fires relative to the lifetime, without a change in the store', async (t) => {
  for (const lifetime of [1_000, 86_400]) {
    const world = await routedWorld(t);
    await issue(world, lifetime);
    assert.deepEqual(await world.after(0.89 * lifetime), []);
    assert.deepEqual(await world.after(0.02 * lifetime), [`firing certificate-expiring ${HOST}`]);
    assert.deepEqual((await world.after(0.09 * lifetime + 40)).slice(1), [
      'firing not-serving web',
    ]);
    await issue(world, lifetime);
    assert.equal((await world.after(40)).length, 4);
  }
});

test('a failed entry node has one alert, and services have theirs when none is left', async (t) => {
  const world = await routedWorld(t, `${HOST}:80,tls=off`);
  await world.patch('node', 'b', { proxyError: 'port 80 is in use' });
  assert.deepEqual(await world.after(100), ['firing entry-node-failed b']);
  await constrain(world, 'node.id!=b');
  assert.deepEqual((await world.after(40)).slice(1), ['resolved entry-node-failed b']);
  await world.patch('node', 'a', { proxyError: 'port 80 is in use' });
  assert.deepEqual((await world.after(45)).slice(2).sort(), [
    'firing entry-node-failed a',
    'firing not-serving web',
  ]);
});

test('a wrong routed port is an outage', async (t) => {
  const world = await routedWorld(t, `${HOST}:80,tls=off`, {
    closed: ['80/tcp'],
    unpublished: ['81/tcp'],
  });
  assert.deepEqual(await world.after(190), ['firing not-serving web']);
});

test('the certificate in a secret fires in the last quarter of its lifetime', async (t) => {
  const world = await routedWorld(t, `${HOST}:80,cert=tls.v2`);
  const from = world.clock.now();
  const data = Buffer.from(await pemFor(HOST, { from, to: from + 4_000_000 }));
  await world.store.update((tx) =>
    tx.create('secret', Secret.fromPartial({ id: 'tls.v2', spec: { data } })),
  );
  assert.deepEqual(await world.after(2_990), []);
  assert.deepEqual(await world.after(70), [`firing certificate-expiring ${HOST}`]);
  assert.match((await world.why('web')).findings[0]!.advice, /"swarmctl secret rotate tls FILE"/);
});

test('a route that HAProxy refuses is an outage of its service', async (t) => {
  const world = await routedWorld(t, `${HOST}/a:80,tls=off`);
  const refuse = (name: string) =>
    world.patch('node', 'b', { refusedRoutes: { routes: [{ name, error: 'weak key' }] } });
  await refuse(HOST);
  assert.deepEqual(await world.after(100), []);
  await refuse(`${HOST}/a`);
  assert.deepEqual(await world.after(45), ['firing not-serving web']);
  await world.patch('node', 'b', { refusedRoutes: undefined });
  assert.deepEqual((await world.after(45)).slice(1), ['resolved not-serving web']);
});

test('failing requests fire once, as an outage if nearly all fail', async (t) => {
  for (const [isDown, kind] of [
    [true, 'not-serving'],
    [false, 'route-errors'],
  ] as const) {
    const world = await routedWorld(t, `${HOST}:80,tls=off`);
    await world.after(5);
    const taskIds = world.store.view((tx) => [...tx.all('task')].map(({ id }) => id));
    const routes = [{ name: HOST, isDown, response: '500', taskIds, h2c: false }];
    await world.patch('node', 'b', { failingRoutes: { routes } });
    assert.deepEqual(await world.after(200), [`firing ${kind} web`]);
    await world.patch('node', 'b', { failingRoutes: undefined });
    assert.deepEqual((await world.after(80)).slice(1), [`resolved ${kind} web`]);
  }
});
