import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ApiRoute } from '../../../../../common/api/routes.ts';
import type { HostProbes } from '../../../../../manager/health/findings/hosts/diagnose-host.ts';
import type { DnsAnswer } from '../../../../../manager/health/findings/hosts/dns-check.ts';
import { healthOf } from '../../../../../manager/model/health/convergence.ts';
import { routesOf, routesOfHost } from '../../../../../manager/model/routes/hosts.ts';
import { routeStatus } from '../../../../../manager/model/routes/status.ts';
import { NodeState, NodeStatus, TaskState } from '../../../../../proto/gen/swarm/types.ts';
import { constrain, failOrder, HOST, issue, routedWorld } from './route-world.ts';
import type { World } from './world.ts';

const PLAIN = `${HOST}:80,tls=off`;

function dns(answer: DnsAnswer = ['192.0.2.1']): HostProbes {
  return { lookUp: async () => answer, mayLookUpSubdomains: false, liveRoutes: async () => [] };
}

async function verdict(world: World, ref: string, probes = dns()): Promise<unknown[]> {
  const { serving, findings } = await world.why(ref, probes);
  return [serving, ...findings.map(({ severity, kind }) => `${severity} ${kind}`)];
}

function states({ store, clock }: World): string[] {
  return store.view((tx) =>
    routesOfHost(tx, HOST).map((route) => routeStatus(tx, route, new Date(clock.now())).State),
  );
}

test('route, host and service agree over the life of a certificate; a rollout ignores it', async (t) => {
  const world = await routedWorld(t);
  await world.after(5);
  const expect = async (state: string, ...findings: string[]) => {
    assert.deepEqual(states(world), [state]);
    for (const ref of [HOST, 'web'])
      assert.deepEqual(await verdict(world, ref), [state === 'serving', ...findings]);
    const options = { now: world.clock.now(), sinceIndex: 0 };
    assert.equal(
      world.store.view((tx) => healthOf(tx, tx.get('service', 'webid')!, options)).state,
      'ready',
    );
  };
  await expect('pending', 'info certificate-pending');
  await failOrder(world);
  await expect('failing', 'error certificate-failed');
  await issue(world, 100);
  await expect('serving');
  await failOrder(world);
  await expect('serving', 'warning certificate-failed');
  await world.after(95);
  await expect('serving', 'warning certificate-expiring');
  await world.after(10);
  await expect('failing', 'error certificate-expired');
});

test('every check is shown, and the first error comes first', async (t) => {
  const world = await routedWorld(t, undefined, { closed: ['80/tcp'], loopback: ['80/tcp'] });
  await failOrder(world);
  await world.patch('node', 'b', { proxyError: 'port 80 is in use' });
  const { checks, findings } = await world.why(HOST, dns([]));
  assert.deepEqual(
    checks?.map(({ name, state }) => `${name} ${state}`),
    ['dns error', 'listeners error', 'certificate error', 'route ok', 'tasks error'],
  );
  assert.deepEqual(
    findings.map(({ kind }) => kind),
    ['dns-no-record', 'entry-node-failed', 'certificate-failed', 'not-listening'],
  );
  assert.match(findings[3]!.advice, /0\.0\.0\.0.*a route does not reach loopback/);
});

test("a wrong port fails only its route; the remedy keeps the route's options", async (t) => {
  const listening = { open: ['80/tcp'], closed: ['90/tcp'], unpublished: ['53/udp', '91/tcp'] };
  const world = await routedWorld(t, `${PLAIN} ${HOST}/a&b:90,tls=off,allow=10.0.0.0/8`, listening);
  assert.deepEqual(states(world), ['serving', 'failing']);
  assert.deepEqual(await verdict(world, `${HOST}/`), [true, 'warning not-listening']);
  for (const ref of ['web', HOST, `${HOST}/a&b/c`]) {
    assert.deepEqual(await verdict(world, ref), [false, 'error not-listening']);
    const [finding] = (await world.why(ref)).findings;
    assert.match(
      finding!.advice,
      /--route-add 'shop.example.com\/a&b:91,tls=off,allow=10.0.0.0\/8' web"/,
    );
  }
});

test('a closed port is no problem once its route has been corrected', async (t) => {
  const listening = { open: ['80/tcp'], closed: ['90/tcp'] };
  const world = await routedWorld(t, `${PLAIN} ${HOST}/a:90,tls=off`, listening);
  assert.deepEqual(await verdict(world, 'web'), [false, 'error not-listening']);
  // The tasks keep the port, so that the correction replaces none.
  await world.store.update((tx) => {
    const service = tx.get('service', 'webid')!;
    const routes = routesOf(service.spec).map((route) => ({ ...route, port: 80 }));
    const routing = { ...service.spec!.routing!, routes };
    tx.update('service', { ...service, spec: { ...service.spec!, routing } });
  });
  assert.deepEqual(await verdict(world, 'web'), [true]);
});

test('a slow server is pending for a while; a crashed one is failing; a redirect needs none', async (t) => {
  const world = await routedWorld(t, `${PLAIN} host=${HOST},path=/old,redirect=new.test,tls=off`, {
    closed: ['80/tcp'],
  });
  assert.deepEqual(states(world), ['pending', 'serving']);
  await world.after(181);
  assert.deepEqual(states(world), ['failing', 'serving']);
  await world.patch('task', 'task1', { desiredState: TaskState.SHUTDOWN });
  assert.deepEqual(states(world), ['pending', 'serving']);
  await world.failed('web', 'task: non-zero exit (3)');
  assert.deepEqual(states(world), ['failing', 'serving']);
  assert.deepEqual(await verdict(world, `${HOST}/old`), [true]);
});

test('an entry node that is too old fails routes until it is excluded; a down one does not', async (t) => {
  const world = await routedWorld(t, PLAIN);
  await world.setNode('b', NodeState.DOWN);
  assert.deepEqual(states(world), ['serving']);
  await world.nodes(['old'], () => ({
    description: { featureLevel: 2, engine: { engineVersion: '0.2.0' } },
  }));
  assert.deepEqual(states(world), ['failing']);
  assert.match((await world.summaries('old')).join(), /entry-node-failed.*0\.2\.0.*upgrade/);
  await constrain(world, 'node.id!=old');
  assert.deepEqual([states(world), await world.summaries('old')], [['serving'], []]);
  await constrain(world, 'node.id==none');
  assert.deepEqual(await verdict(world, HOST), [false, 'error no-entry-node']);
});

test('DNS records are compared with the nodes, without a false alarm for NAT', async (t) => {
  const world = await routedWorld(t);
  await issue(world);
  await world.nodes(['c'], () => ({ description: { routes: ['2001:db8:1::/64'] } }));
  const check = (answer: DnsAnswer) => verdict(world, HOST, dns(answer));
  assert.deepEqual(await check(['203.0.113.9', '2001:db8:9::1']), [true]);
  assert.deepEqual(await check(['192.0.2.1', '203.0.113.9', '2001:db8:1::1']), [true]);
  assert.deepEqual(await check({ error: 'timed out' }), [true, 'warning dns-lookup-failed']);
  assert.deepEqual(await check(['192.0.2.1', '2001:db8:9::1']), [true, 'warning dns-stale-record']);
  await constrain(world, 'node.id!=b');
  assert.deepEqual(await check(['192.0.2.1', '192.0.2.2']), [false, 'error dns-wrong-node']);
  await constrain(world);
  await world.patch('node', 'b', {
    status: NodeStatus.fromPartial({ state: NodeState.DOWN, addr: '192.0.2.2' }),
  });
  assert.deepEqual(await check(['192.0.2.2']), [false, 'error dns-wrong-node']);
  await failOrder(world);
  assert.equal((await check(['192.0.2.1', '2001:db8:9::1']))[1], 'error dns-stale-record');
});

test('only routed hosts are looked up, and those of a wildcard only for admins', async (t) => {
  const world = await routedWorld(t, 'a.localhost:80 *.apps.test:80');
  const lookUp = t.mock.fn(async (_host: string) => []);
  const probes = { ...dns(), lookUp };
  for (const ref of ['a.localhost', '*.apps.test', 'canary.apps.test'])
    await world.why(ref, probes);
  assert.throws(() => world.why('canary.test', probes), /no route for host canary.test/);
  await world.why('one.apps.test', { ...probes, mayLookUpSubdomains: true });
  assert.deepEqual(
    lookUp.mock.calls.map((call) => call.arguments[0]),
    ['one.apps.test'],
  );
});

test('a host has many spellings, and other objects keep their names', async (t) => {
  const world = await routedWorld(t, `${HOST}/api:80,tls=off bücher.test:80 node.test:80`);
  await world.nodes(['node.test']);
  for (const [ref, expected] of Object.entries({
    'Shop.Example.COM.': `host ${HOST}`,
    [`${HOST}:443/api/`]: `host ${HOST}/api`,
    [`HTTPS://ann@${HOST}/x/../%61pi/a,b?q=1#top`]: `host ${HOST}/api`,
    'BÜCHER.test': 'host xn--bcher-kva.test',
    'web.1': 'task web.1',
    'node.test': 'node node.test',
    'wss://node.test': 'host node.test',
  })) {
    const { type, name } = (await world.why(ref)).object;
    assert.equal(`${type} ${name}`, expected);
  }
  assert.deepEqual(await verdict(world, `${HOST}/apiary`), [false, 'error no-route']);
  for (const ref of ['shpo.example.com', `www.${HOST}`, 'shop.example.org']) {
    assert.throws(() => world.why(ref), {
      code: 'SWM_NOT_FOUND',
      hint: /^Did you mean shop.example.com\?/,
    });
  }
});

test('a route that an entry node refuses is an error', async (t) => {
  const world = await routedWorld(t, PLAIN);
  const Nodes = [{ NodeID: 'b', NodeName: 'b', Error: 'HAProxy refused it', Responses: {} }];
  const live = { Name: HOST, State: 'failing', Nodes } as unknown as ApiRoute;
  const probes = { ...dns(), liveRoutes: async () => [live] };
  assert.deepEqual(await verdict(world, HOST, probes), [false, 'error route-not-loaded']);
});

test('a stored refusal fails the route, host and service, while its node is an entry node', async (t) => {
  const world = await routedWorld(t, `${PLAIN} ${HOST}/a:80,tls=off`);
  await world.patch('node', 'b', {
    refusedRoutes: { routes: [{ name: HOST, error: 'weak key' }] },
  });
  assert.deepEqual(states(world), ['failing', 'serving']);
  for (const ref of [HOST, 'web'])
    assert.deepEqual(await verdict(world, ref), [false, 'error route-not-loaded']);
  await constrain(world, 'node.id!=b');
  assert.deepEqual(await verdict(world, 'web'), [true]);
});

test('failing requests are a condition of the route, until its tasks or its protocol change', async (t) => {
  const world = await routedWorld(t, PLAIN);
  await world.after(5);
  const taskIds = world.store.view((tx) => [...tx.all('task')].map(({ id }) => id));
  const after = async (report: object, state: string, ...expected: unknown[]) => {
    const routes = [{ name: HOST, isDown: true, response: '500', taskIds, h2c: false, ...report }];
    await world.patch('node', 'b', { failingRoutes: { routes } });
    for (const ref of [HOST, 'web']) assert.deepEqual(await verdict(world, ref), expected);
    assert.deepEqual(states(world), [state]);
  };
  await after({}, 'failing', false, 'error route-errors');
  await after({ isDown: false }, 'serving', true, 'warning route-errors');
  await after({ taskIds: ['replaced'] }, 'serving', true);
  await after({ h2c: true }, 'serving', true);
});

test('the advice on a failed order blames port 80 only after a rejection', async (t) => {
  const world = await routedWorld(t);
  const advice = async () => (await world.why(HOST)).findings[0]!.advice;
  await failOrder(world);
  assert.match(await advice(), /^Check "swarmctl route config".*egress/);
  const failure = world.store.view((tx) => tx.get('certificate', HOST)!.failure!);
  await world.patch('certificate', HOST, { failure: { ...failure, rejections: [new Date(0)] } });
  assert.match(await advice(), /on port 80/);
});

test('a redirect loop is an error, and a chain is not', async (t) => {
  const hop = (from: string, to: string) => `${from},redirect=${to},tls=off`;
  const routes = [
    hop('a.test', 'b.test'),
    hop('b.test', 'a.test'),
    hop('c.test/x', 'a.test'),
    'b.test/x:80,tls=off',
  ];
  const world = await routedWorld(t, routes.join(' '));
  assert.deepEqual(await verdict(world, 'a.test'), [false, 'error redirect-loop']);
  for (const ref of ['c.test', 'a.test/x']) assert.deepEqual(await verdict(world, ref), [true]);
});
