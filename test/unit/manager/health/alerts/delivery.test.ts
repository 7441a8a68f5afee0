import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { ALERT_LIMITS } from '../../../../../common/limits/alerts.ts';
import { deliver } from '../../../../../manager/health/alerts/delivery/deliver.ts';
import {
  alertNotification,
  testNotification,
} from '../../../../../manager/health/alerts/delivery/notification.ts';
import { removeWebhook } from '../../../../../manager/health/alerts/operations.ts';
import { Alert, Webhook } from '../../../../../proto/gen/swarm/alerts.ts';
import { NodeState } from '../../../../../proto/gen/swarm/types.ts';
import { deafServer, freeAddr, LOOPBACK } from '../../../../support/loopback.ts';
import { VirtualClock } from '../../../../support/virtual-clock.ts';
import { AlertWorld } from './alert-world.ts';

const countAlerts = ({ store }: AlertWorld) => store.view((tx) => tx.count('alert'));

test('without a webhook there is no timer and no write, also after the last one is removed', async (t) => {
  const world = await AlertWorld.start(t, []);
  await world.setNode('a', NodeState.DOWN);
  const { appliedIndex } = world.store;
  await world.after(0);
  assert.equal(world.clock.pending, 0);
  await world.after(100);
  assert.equal(world.store.appliedIndex, appliedIndex);
  const webhookId = await world.webhook('ops');
  assert.deepEqual(await world.after(60), ['firing node-down a']);
  await removeWebhook(world.context, { webhookId });
  await world.after(10);
  assert.deepEqual([countAlerts(world), world.clock.pending], [0, 0]);
});

test('retries back off and keep id, content and order across a failover', async (t) => {
  const world = await AlertWorld.start(t, ['ops', 'other']);
  world.respond = (url) => (url.includes('ops') ? 500 : 200);
  await world.setNode('a', NodeState.DOWN);
  await world.after(100);
  await world.setNode('a', NodeState.READY);
  await world.failover();
  const both = ['firing node-down a', 'resolved node-down a'];
  assert.deepEqual(await world.after(100, 'other'), both);
  const attempts = world.requests.filter(({ url }) => url.includes('ops'));
  assert.equal(attempts.length, 8);
  for (const { notification } of attempts)
    assert.deepEqual(notification, attempts[0]?.notification);
  await world.webhook('late');
  world.respond = () => 200;
  assert.deepEqual(await world.after(300), both);
  await world.failover();
  assert.deepEqual(
    [await world.after(300), await world.after(0, 'late'), countAlerts(world)],
    [both, [], 0],
  );
});

test('a new webhook gets the alerts that are firing', async (t) => {
  const world = await AlertWorld.start(t);
  await world.setNode('a', NodeState.DOWN);
  await world.after(60);
  await world.webhook('late');
  assert.deepEqual(await world.after(1, 'late'), ['firing node-down a']);
});

test('500 affected services take a few requests', async (t) => {
  const world = await AlertWorld.start(t);
  await Promise.all(Array.from({ length: 500 }, (_, index) => world.service(`s${index}`)));
  assert.equal(new Set(await world.after(200)).size, 500);
  assert.ok(world.requests.length <= 6, `${world.requests.length} requests`);
  assert.match(world.requests[1]!.notification.text, /\nand 90 more/);
});

test('the backlog is bounded, and keeps the end of an alert whose start was sent', async (t) => {
  const world = await AlertWorld.start(t);
  await world.setNode('a', NodeState.DOWN);
  await world.after(60);
  world.respond = () => 500;
  await world.setNode('a', NodeState.READY);
  await world.after(60);
  const { max } = ALERT_LIMITS.backlog;
  await world.store.batch(Array(max + 50).keys(), (tx, n) =>
    tx.create(
      'alert',
      Alert.fromPartial({
        id: `x${n}`,
        objectType: 'node',
        startSequence: 10 + 2 * n,
        endSequence: 11 + 2 * n,
      }),
    ),
  );
  await world.after(5);
  assert.equal(countAlerts(world), max + 1);
  world.respond = () => 200;
  assert.equal((await world.after(70))[1], 'resolved node-down a');
});

test('bad webhooks are refused without quoting the URL', async (t) => {
  const world = await AlertWorld.start(t);
  for (const url of [
    '',
    'canary',
    'ftp://host.invalid/canary',
    'http://[canary',
    'http://h.invalid/canary x',
    `http://h.invalid/${'canary'.repeat(400)}`,
  ]) {
    await assert.rejects(
      world.webhook('bad', url),
      ({ message }: Error) => /URL/.test(message) && !/canary/.test(message),
    );
  }
  await assert.rejects(world.webhook('ops'), /already exists/);
  for (let i = 1; i < ALERT_LIMITS.webhooks.max; i++) await world.webhook(`w${i}`);
  await assert.rejects(world.webhook('extra'), /over the limit of 16/);
});

test("users' text has no markup, mention or line break in the chat text", () => {
  const object = { type: 'node', id: 'n', name: '<b>' } as const;
  const summary = '`x`\n<!canary> & @canary';
  const alert = { status: 'firing', kind: 'node-down', object, summary, advice: '' } as const;
  assert.equal(
    alertNotification('i', 'c', [alert]).text,
    "FIRING node-down, node `&lt;b&gt;`: `'x' &lt;!canary&gt; &amp; @\u200bcanary`",
  );
});

async function serve(t: TestContext, listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, LOOPBACK);
  await once(server, 'listening');
  t.after(() => server.close().closeAllConnections());
  return `${LOOPBACK}:${(server.address() as AddressInfo).port}`;
}

async function send(address: string, clock = new VirtualClock()): Promise<string> {
  const webhook = Webhook.fromPartial({ spec: { url: `http://${address}/canary`, secret: 'key' } });
  return (await deliver({ clock }, webhook, testNotification('id', 'c'))).error;
}

test('a request is signed, and an endless response is not read', async (t) => {
  const address = await serve(t, async (request, response) => {
    const signed = `${request.headers['x-swarm-timestamp']}.${await text(request)}`;
    const expected = `sha256=${createHmac('sha256', 'key').update(signed).digest('hex')}`;
    response.writeHead(request.headers['x-swarm-signature'] === expected ? 200 : 401).write('…');
  });
  assert.equal(await send(address), '');
});

test('a redirect, a closed port and a timeout are failures', async (t) => {
  let requests = 0;
  const address = await serve(t, (_request, response) => {
    requests++;
    response.writeHead(307, { location: '/elsewhere' }).end();
  });
  assert.deepEqual([await send(address), requests], ['HTTP 307: redirects are not followed', 1]);
  assert.equal(await send(await freeAddr()), 'request failed: ECONNREFUSED');
  const clock = new VirtualClock();
  assert.equal(
    await send(await deafServer(t, () => clock.pass(10_000)), clock),
    'no response within 10 s',
  );
});

for (const [status, rejects, delivered] of [
  [413, (body: string) => body.length > 2_000, 20],
  [400, (body: string) => body.includes('"s7"'), 19],
] as const) {
  test(`a ${status} splits the batch, and drops only an alert that is rejected alone`, async (t) => {
    const world = await AlertWorld.start(t);
    world.respond = (_, body) => (rejects(body) ? status : 200);
    await Promise.all(Array.from({ length: 20 }, (_, index) => world.service(`s${index}`)));
    await world.after(130);
    await world.failover();
    const accepted = await world.after(100);
    assert.deepEqual([accepted.length, new Set(accepted).size], [delivered, delivered]);
  });
}

for (const [status, expected] of [
  [404, ['b']],
  [429, ['a', 'b']],
] as const) {
  test(`after a lasting ${status}, the alerts of ${expected} arrive`, async (t) => {
    const world = await AlertWorld.start(t);
    world.respond = () => status;
    await world.setNode('a', NodeState.DOWN);
    await world.after(100);
    world.respond = () => 200;
    await world.setNode('b', NodeState.DOWN);
    assert.deepEqual(
      await world.after(100),
      expected.map((name) => `firing node-down ${name}`),
    );
  });
}
