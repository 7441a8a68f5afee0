import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { RESPONSE_TIMEOUT_LABEL } from '../../../../../common/edge/routes/response-timeout.ts';
import { ROUTES_LABEL } from '../../../../../common/edge/routes/route.ts';
import { routesOf } from '../../../../../manager/model/routes/hosts.ts';
import { targetOfTask } from '../../../../../manager/model/routes/task-targets.ts';
import { withReplicas } from '../../../../../manager/model/services/autoscale.ts';
import { imageOf, withContainer } from '../../../../../manager/model/specs/specs.ts';
import { AutoscalePolicy } from '../../../../../proto/gen/swarm/autoscale.ts';
import { NodeDrain } from '../../../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../../../proto/gen/swarm/specs.ts';
import {
  UpdateConfig_FailureAction as Action,
  ListenStatus,
  TaskReason,
} from '../../../../../proto/gen/swarm/types.ts';
import { deployOf } from '../../stacks/models.ts';
import { type WebInit, web } from '../canary/bench.ts';
import { failedGoodReleases } from './good-releases.ts';
import { type Request, Site } from './site.ts';

type App = (request: Request) => ReturnType<Site['app']>;

const STOP_FIRST = { spec: { update: { order: 0, parallelism: 1 } } };
const ROLLS_BACK = {
  spec: { update: { order: 1, parallelism: 1, failureAction: Action.ROLLBACK } },
};

async function putToSleep(site: Site): Promise<void> {
  const autoscale = AutoscalePolicy.fromPartial({ min: 0, max: 1, idleMs: 3_600_000 });
  for (const replicas of [1, 0]) {
    const spec = { ...withReplicas(site.service.spec!, replicas), autoscale };
    await site.plane.store.update((tx) => tx.update('service', { ...site.service, spec }));
    await site.plane.run(5_000);
  }
}

async function siteWith(
  t: TestContext,
  v1: App,
  v2: App,
  { rps = 0, ...init }: WebInit & { rps?: number } = {},
): Promise<Site> {
  const site = await Site.start(init, 1, (request) => (request.image === 'v1' ? v1 : v2)(request));
  t.after(() => site.plane.stop());
  site.rps = rps;
  await site.plane.run(3_000);
  site.probes = 0;
  return site;
}

const ok = () => 200;
const messageOf = (site: Site) => site.service.updateStatus?.message ?? '';
const redirect = (location: string) => ({ status: 302, location });

const BROKEN: readonly [App, RegExp][] = [
  [
    () => 500,
    /a request to web.test got 500 from the new version for 30s, and 200 from the old one/,
  ],
  [() => 'invalid', /got no HTTP\/1.1 response/],
  [({ path }) => redirect(path === '/' ? '/a' : 'http://web.test/'), /got an endless redirect/],
];
for (const [v2, cause] of BROKEN) {
  test(`a release is stopped before it gets a request: ${cause.source}`, async (t) => {
    const site = await siteWith(t, ok, v2, { rps: 5 });
    const [old] = site.tasks;
    assert.equal(await site.update(), 'PAUSED');
    assert.match(messageOf(site), cause);
    const failed = site.plane.store.view((tx) =>
      tx.get('task', site.service.updateStatus?.failedTaskId ?? ''),
    );
    assert.equal(imageOf(failed?.spec), 'v2');
    assert.deepEqual([site.tasks.map(({ id }) => id), site.failures], [[old?.id], 0]);
  });
}

const ACCEPTED: readonly [string, App, App][] = [
  ['always answered 404', () => 404, () => 404],
  ['always answered 500', () => 500, () => 500],
  ['now asks for a login', ok, () => 401],
  ['fixes the site', () => 500, ok],
  [
    'redirects until it has set a cookie',
    ok,
    ({ cookie }) => (cookie ? 200 : { ...redirect('/'), cookies: ['a=1; Path=/'] }),
  ],
  ['redirects to another site', ok, () => redirect('https://login.test/')],
  ['cannot be reached from the leader', () => 'unreachable', () => 'unreachable'],
];
for (const [title, v1, v2] of ACCEPTED) {
  test(`an application that ${title} deploys`, async (t) => {
    const site = await siteWith(t, v1, v2, { rps: title.includes('reached') ? 0 : 5 });
    assert.equal(await site.update(), 'COMPLETED', messageOf(site));
    assert.equal(site.running, 'v2');
  });
}

test('a good release gets one request per task, and one without the check none', async (t) => {
  for (const [labels, v2, probes] of [
    [{}, ok, 2],
    [{ [RESPONSE_TIMEOUT_LABEL]: '0' }, () => 500, 0],
  ] as const) {
    const site = await siteWith(t, ok, v2, { replicas: 2, labels });
    assert.deepEqual([await site.update(), site.probes], ['COMPLETED', probes]);
  }
});

test('a server that answers 503 for a minute gets requests only afterwards', async (t) => {
  const site: Site = await siteWith(
    t,
    ok,
    () => (site.plane.clock.monotonic() < 70_000 ? 503 : 200),
    { rps: 2 },
  );
  assert.deepEqual([await site.update(), site.failures], ['COMPLETED', 0]);
});

test('a release that fails on other paths is rolled back to the task that never stopped', async (t) => {
  for (const replicas of [1, 3]) {
    const v2: App = ({ path }) => (path === '/' ? 200 : 500);
    const site = await siteWith(t, ok, v2, { ...ROLLS_BACK, replicas, rps: 20 });
    const ids = () => site.tasks.map(({ id }) => id);
    const before = ids();
    assert.equal(await site.update(), 'ROLLBACK_COMPLETED');
    const failed = site.plane.store.view((tx) =>
      tx.get('task', site.service.updateStatus?.failedTaskId ?? ''),
    );
    assert.match(failed?.status?.err ?? '', /the new version failed \d+ of \d+ requests/);
    assert.deepEqual(ids(), before);
  }
});

test('a single stop-first task is compared with what its predecessor answered', async (t) => {
  for (const v2 of [() => 500, ({ path }: Request) => (path === '/' ? 200 : 500)]) {
    const site = await siteWith(t, ok, v2, { ...STOP_FIRST, rps: 5 });
    assert.equal(await site.update(), 'PAUSED');
  }
});

test("clients' requests decide whether a 404 for the route's own path matters", async (t) => {
  const dropsRoot: App = ({ path }) => (path === '/' ? 404 : 200);
  for (const [v2, rps, state] of [
    [dropsRoot, 5, 'COMPLETED'],
    [dropsRoot, 0, 'PAUSED'],
    [() => 404, 5, 'PAUSED'],
  ] as const) {
    const site = await siteWith(t, ok, v2, { rps, replicas: 2 });
    site.paths = ['/api'];
    assert.equal(await site.update(), state);
  }
});

const withRoute = (route: string) => (spec: ServiceSpec) => {
  const labels = { ...spec.annotations?.labels, [ROUTES_LABEL]: route };
  return { ...spec, annotations: { ...spec.annotations!, labels } };
};
const withH2c = withRoute('web.test:80,tls=off,protocol=h2c');

test('clients get a new protocol only once the tasks speak it, and no task is replaced', async (t) => {
  for (const [speaksH2c, state] of [
    [false, 'ROLLBACK_COMPLETED'],
    [true, 'COMPLETED'],
  ] as const) {
    const site = await siteWith(t, ({ h2c }) => (h2c === speaksH2c ? 200 : 'invalid'), ok);
    const [task] = site.tasks;
    const served = new Set<string | undefined>();
    site.plane.store.subscribe(() =>
      served.add(
        targetOfTask({ service: site.service, route: routesOf(site.service.spec)[0]! }, task!)
          ?.protocol,
      ),
    );
    await site.submit(withH2c);
    // A second write must not let the unproven protocol pass.
    if (!speaksH2c) await site.submit((spec) => ({ ...spec }));
    assert.equal(await site.settle(), state);
    assert.deepEqual([...served], speaksH2c ? ['http', 'h2c'] : ['http']);
    assert.deepEqual(
      [site.tasks[0]?.id, site.service.spec?.routing?.routes[0]?.h2c],
      [task?.id, speaksH2c],
    );
  }
});

test('a new leader finishes a check', async (t) => {
  const site = await siteWith(t, ok, () => 500);
  await site.submit();
  await site.plane.run(10_000);
  await site.plane.newLeader();
  assert.deepEqual([await site.settle(), site.running], ['PAUSED', 'v1']);
});

test('a bad release fails although its predecessor ends, or the leader forgets that one', async (t) => {
  const lost = await siteWith(t, ok, () => 500);
  const [old] = lost.tasks;
  await lost.submit();
  await lost.plane.run(6_000);
  lost.app = ({ image }) => (image === 'v1' ? 'unreachable' : 500);
  assert.deepEqual([await lost.settle(), lost.tasks[0]?.id], ['PAUSED', old?.id]);

  const alone = await siteWith(t, ok, () => 404, STOP_FIRST);
  await alone.submit();
  await alone.plane.run(10_000);
  await alone.plane.newLeader();
  assert.equal(await alone.settle(), 'PAUSED');
});

test('a release to a stopped service is checked, by the deploy or the start', async (t) => {
  for (const isDeploy of [true, false]) {
    const site = await siteWith(t, ok, () => 404);
    const { control } = site.plane;
    const request = { serviceId: site.service.id };
    await site.plane.during(control.stopService(request));
    await site.plane.run(5_000);
    if (isDeploy)
      await control.deployStack(deployOf([web({ policy: '', replicas: 1, image: 'v2' })]));
    else await site.submit().then(() => control.startService(request));
    assert.deepEqual([await site.settle(), site.running], ['ROLLBACK_COMPLETED', 'v1']);
  }
});

test('a release to a sleeping service is compared with what it answered while awake', async (t) => {
  for (const [v1, v2, state] of [
    [200, 404, 'ROLLBACK_COMPLETED'],
    [500, 500, 'COMPLETED'],
  ] as const) {
    const site = await siteWith(
      t,
      () => v1,
      () => v2,
    );
    await putToSleep(site);
    assert.equal(await site.update(), state);
  }
});

test('after a bad stop-first release, a retry and the next bad one fail too, and a rollback mends it', async (t) => {
  const site = await siteWith(t, ok, () => 500, STOP_FIRST);
  for (const image of ['v2', 'v2', 'v3']) {
    assert.equal(await site.update((spec) => withContainer(spec, { image })), 'PAUSED');
    await site.plane.run(60_000);
    assert.equal(imageOf(site.service.previousSpec?.task), 'v1');
  }
});

test('a task that the network cuts off replaces none that answers, and is not blamed', async (t) => {
  const site = await siteWith(t, ok, () => 'unreachable');
  const [old] = site.tasks;
  assert.deepEqual([await site.update(), site.tasks[0]?.id], ['PAUSED', old?.id]);
  const failed = site.plane.store.view((tx) =>
    tx.get('task', site.service.updateStatus?.failedTaskId ?? ''),
  );
  assert.equal(failed?.status?.reason, TaskReason.NETWORK_FAILED);
});

test('a rollback after two failed updates keeps the version that serves', async (t) => {
  const site = await siteWith(t, ok, () => 500);
  assert.equal(await site.update(), 'PAUSED');
  assert.equal(await site.update((spec) => withContainer(spec, { image: 'v3' })), 'PAUSED');
  assert.equal(imageOf(site.service.previousSpec?.task), 'v1');
  const [serving] = site.tasks;
  await site.submit((spec) => withContainer(spec, { image: 'v1' }));
  await site.plane.run(30_000);
  assert.deepEqual(
    site.tasks.map(({ id }) => id),
    [serving?.id],
  );
});

test('a canary without traffic that answers 500 is not promoted', async (t) => {
  const site = await siteWith(t, ok, () => 500, { policy: 'steps=10,interval=5s' });
  assert.equal(await site.update(), 'ROLLBACK_COMPLETED');
  assert.match(messageOf(site), /canary failed.*got 500/);
});

test('a sleeping service is woken for the check of a new protocol or port', async (t) => {
  for (const route of ['web.test:80,tls=off,protocol=h2c', 'web.test:81,tls=off']) {
    const http: App = ({ h2c, port }) => (port === 81 ? 'refused' : h2c ? 'invalid' : 200);
    const site = await siteWith(t, http, http);
    await putToSleep(site);
    assert.equal(await site.update(withRoute(route)), 'ROLLBACK_COMPLETED');
    assert.match(site.service.spec?.annotations?.labels[ROUTES_LABEL] ?? '', /:80,tls=off$/);
  }
});

test('a canary gets no share while its tasks do not speak its new protocol', async (t) => {
  const http: App = ({ h2c }) => (h2c ? 'invalid' : 200);
  const site = await siteWith(t, http, http, { policy: 'steps=50,interval=5s' });
  const shares = new Set<number | undefined>();
  site.plane.store.subscribe(() => shares.add(site.service.canaryStatus?.share));
  const state = await site.update((spec) => withH2c(withContainer(spec, { image: 'v2' })));
  assert.deepEqual([state, [...shares]], ['ROLLBACK_COMPLETED', [0]]);
  assert.match(messageOf(site), /canary failed.*no HTTP\/2 response/);
});

test('good releases pass amid background errors, a scanner and an outage of the database', async () => {
  assert.deepEqual(await failedGoodReleases(10, { replicas: 1, startsFirst: true }), []);
});

test('a host that replaces another must answer as well', async (t) => {
  const app: App = ({ headers }) => (headers?.['host'] === 'unknown.test' ? 400 : 200);
  for (const [route, image, state] of [
    ['unknown.test:80,tls=off', 'v1', 'ROLLBACK_COMPLETED'],
    ['unknown.test:80,tls=off', 'v2', 'ROLLBACK_COMPLETED'],
    ['unknown.test:80,tls=off web.test,redirect=unknown.test,tls=off', 'v1', 'ROLLBACK_COMPLETED'],
    ['known.test:80,tls=off', 'v1', 'COMPLETED'],
  ] as const) {
    const site = await siteWith(t, app, app);
    const [task] = site.tasks;
    await site.plane.control.deployStack(
      deployOf([web({ policy: '', replicas: 1, route, image })]),
    );
    assert.deepEqual([await site.settle(), site.tasks[0]?.id], [state, task?.id], route);
  }
});

test('a redirect to HTTPS on a route without TLS passes only if it ends', async (t) => {
  for (const [trustsProxy, state] of [
    [false, 'PAUSED'],
    [true, 'COMPLETED'],
  ] as const) {
    const v2: App = ({ headers }) =>
      trustsProxy && headers?.['x-forwarded-proto'] === 'https'
        ? 200
        : redirect('https://web.test/');
    assert.equal(await (await siteWith(t, ok, v2)).update(), state);
  }
});

test('a canary that answers 400 gets no share, also with visitors', async (t) => {
  const site = await siteWith(t, ok, () => 400, { policy: 'steps=50,interval=5s', rps: 5 });
  const shares = new Set<number | undefined>();
  site.plane.store.subscribe(() => shares.add(site.service.canaryStatus?.share));
  assert.deepEqual([await site.update(), [...shares]], ['ROLLBACK_COMPLETED', [0]]);
});

test('visitors do not prolong the bad release of a sleeping service', async (t) => {
  const site = await siteWith(t, ok, () => 400);
  await putToSleep(site);
  await site.submit();
  site.rps = 2;
  await site.plane.run(45_000);
  assert.equal(site.running, 'v1');
});

test('a drain keeps a task that has begun to listen until its replacement does', async (t) => {
  const site = await siteWith(t, () => 'refused', ok);
  const { plane } = site;
  const old = site.tasks[0]!;
  const listening = new Set<string>();
  for (const node of plane.nodes)
    node.listeners = () =>
      listening.has(node.id) ? [{ protocol: 'tcp', address: '0.0.0.0', port: 80 }] : [];
  await plane.store.update((tx) =>
    tx.update('node', { ...tx.get('node', old.nodeId)!, drain: NodeDrain.create() }),
  );
  await plane.run(0);
  const status = {
    ...old.status!,
    container: {
      ...old.status!.container!,
      listening: ListenStatus.fromPartial({ open: ['80/tcp'] }),
    },
  };
  listening.add(old.nodeId);
  await plane.store.update((tx) => tx.update('task', { ...tx.get('task', old.id)!, status }));
  await plane.run(30_000);
  assert.equal(site.tasks.length, 2);
  listening.add(site.tasks[1]!.nodeId);
  await plane.run(5_000);
  assert.deepEqual(
    site.tasks.map(({ replaces }) => replaces),
    [old.id],
  );
});
