import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { RESPONSE_TIMEOUT_LABEL } from '../../../../../common/edge/routes/response-timeout.ts';
import { ROUTES_LABEL } from '../../../../../common/edge/routes/route.ts';
import { LISTEN_TIMEOUT_LABEL } from '../../../../../common/workloads/labels/listen-timeout.ts';
import { isRejected, openCandidate } from '../../../../../manager/model/releases/facts.ts';
import { recordOf, releasesOf } from '../../../../../manager/model/releases/record.ts';
import { routesOf } from '../../../../../manager/model/routes/hosts.ts';
import { targetOfTask } from '../../../../../manager/model/routes/task-targets.ts';
import { withReplicas } from '../../../../../manager/model/services/autoscale.ts';
import { withForcedUpdate } from '../../../../../manager/model/services/dirty.ts';
import { containerOf, imageOf, withContainer } from '../../../../../manager/model/specs/specs.ts';
import { isRunning } from '../../../../../manager/model/tasks/tasks.ts';
import { failureAdvice } from '../../../../../manager/workloads/services/release-advice.ts';
import { releaseWarnings } from '../../../../../manager/workloads/services/release-warnings.ts';
import type { UpdateServiceRequest } from '../../../../../proto/gen/swarm/control.ts';
import { Node } from '../../../../../proto/gen/swarm/objects.ts';
import { FailingRoutes } from '../../../../../proto/gen/swarm/routes.ts';
import {
  EndpointSpec,
  Mount,
  Mount_MountType,
  NodeSpec_Availability,
  ServiceSpec,
} from '../../../../../proto/gen/swarm/specs.ts';
import {
  UpdateConfig_FailureAction as FailureAction,
  NodeState,
  UpdateConfig,
} from '../../../../../proto/gen/swarm/types.ts';
import type { WebInit } from '../canary/bench.ts';
import { Site } from './site.ts';

const STOP_FIRST = { spec: { update: { order: 0, parallelism: 1 } } };
const image = (name: string) => (spec: ServiceSpec) => withContainer(spec, { image: name });
const ids = (site: Site) => site.tasks.map(({ id }) => id);
const label = (key: string, value: string) => (spec: ServiceSpec) => ({
  ...spec,
  annotations: { ...spec.annotations!, labels: { ...spec.annotations?.labels, [key]: value } },
});
const ports =
  (...numbers: number[]) =>
  (spec: ServiceSpec) => ({
    ...spec,
    endpoint: EndpointSpec.fromPartial({
      ...spec.endpoint,
      ports: numbers.map((publishedPort) => ({ publishedPort, targetPort: 80 })),
    }),
  });

/** The image `s404` answers 404, and any other 200. */
async function start(t: TestContext, init: WebInit = {}): Promise<Site> {
  const site = await Site.start(init, 1, ({ image }) => Number(/^s(\d+)/.exec(image)?.[1] ?? 200));
  t.after(() => site.plane.stop());
  await site.plane.run(3_000);
  return site;
}

async function request(site: Site, fields: Partial<UpdateServiceRequest>): Promise<string> {
  const { id: serviceId, meta, spec } = site.service;
  await site.plane.control.updateService({
    serviceId,
    version: meta?.version,
    spec,
    rollback: 0,
    ...fields,
  });
  return site.settle();
}

test('a rollback passes over a failed release that changed a port', async (t) => {
  const site = await start(t);
  assert.equal(await site.update((spec) => ports(8093)(image('s500')(spec))), 'PAUSED');
  assert.equal(await site.update(image('v3')), 'COMPLETED');
  assert.deepEqual(
    [await request(site, { rollback: 1 }), site.running],
    ['ROLLBACK_COMPLETED', 'v1'],
  );
});

test('400 fails a release before a client gets it, also where the old one had no page', async (t) => {
  for (const old of ['v1', 's404']) {
    const site = await start(t, { image: old });
    site.rps = 5;
    const seen = new Set<string>();
    site.plane.store.subscribe(() => seen.add(site.running));
    assert.deepEqual([await site.update(image('s400')), [...seen]], ['PAUSED', [old]]);
  }
});

test('403 passes with a warning', async (t) => {
  const site = await start(t);
  assert.equal(await site.update(image('s403')), 'COMPLETED');
  assert.match(releasesOf(site.service).accepted.warning ?? '', /got 403 .* 200 from the old one/);
});

test('new tasks get requests once no old one is left', async (t) => {
  const site = await start(t, { replicas: 2, spec: { update: { order: 0, parallelism: 2 } } });
  await site.submit(image('s404'));
  await site.plane.run(3_000);
  assert.equal(site.running, 's404 s404');
});

test('a single task may answer 500 for 30 s, and the writer of a volume for its listen timeout', async (t) => {
  for (const [hasVolume, name, seconds] of [
    [false, 's500', 30],
    [false, 's503', 600],
    [true, 's500', 600],
  ] as const) {
    const site = await start(t, { ...STOP_FIRST, labels: { [LISTEN_TIMEOUT_LABEL]: '10m' } });
    const mounts = hasVolume
      ? [Mount.fromPartial({ type: Mount_MountType.VOLUME, source: 'data', target: '/data' })]
      : [];
    await site.submit((spec) => withContainer(spec, { image: name, mounts }));
    await site.plane.run(seconds * 1_000 - 1_000);
    assert.equal(openCandidate(site.service)?.isExposed, true);
    await site.plane.run(5_000);
    assert.ok(isRejected(site.service));
  }
});

test('a held release that serves outlasts settings, bars automatic rollbacks, and is accepted in place', async (t) => {
  const site = await start(t, STOP_FIRST);
  assert.equal(await site.update(image('s404')), 'PAUSED');
  await site.plane.run(20_000);
  const before = ids(site);
  await site.submit(label('team', 'shop'));
  await site.plane.run(20_000);
  assert.equal(await request(site, {}), 'PAUSED');
  assert.deepEqual(ids(site), before);

  const update = UpdateConfig.fromPartial({ order: 1, failureAction: FailureAction.ROLLBACK });
  assert.equal(await site.update((spec) => ({ ...image('s500')(spec), update })), 'PAUSED');
  assert.match(site.service.updateStatus?.message ?? '', /may have migrated data/);

  const spec = image('s404')(site.service.spec!);
  assert.equal(await request(site, { spec, skipsResponseCheck: true }), 'COMPLETED');
  assert.deepEqual([ids(site), recordOf(site.service).candidate], [before, undefined]);
  await site.plane.run(2_000);
  assert.deepEqual(
    [await site.update(image('s500')), site.running],
    ['ROLLBACK_COMPLETED', 's404'],
  );
});

test('new slots of a paused service run the accepted release on its port, and outlast the rollback', async (t) => {
  const site = await start(t);
  const reroute = label(ROUTES_LABEL, 'web.test:81,tls=off');
  assert.equal(await site.update((spec) => reroute(image('s500')(spec))), 'PAUSED');
  await site.submit((spec) => withReplicas(spec, 2));
  await site.plane.run(10_000);
  const served = { service: site.service, route: routesOf(site.service.spec)[0]! };
  assert.deepEqual(
    [site.running, site.tasks.map((task) => targetOfTask(served, task)?.port)],
    ['v1 v1', [80, 80]],
  );
  const before = ids(site);
  assert.deepEqual(
    [await request(site, { rollback: 1 }), ids(site)],
    ['ROLLBACK_COMPLETED', before],
  );
});

test('both rollbacks keep the current login', async (t) => {
  const login = (name: string, registryAuth: string) => (spec: ServiceSpec) =>
    withContainer(spec, { image: name, pullOptions: { registryAuth } });
  const site = await start(t, {
    spec: { update: { order: 1, failureAction: FailureAction.ROLLBACK } },
  });
  const state = () => [site.running, containerOf(site.service.spec)?.pullOptions?.registryAuth];
  await site.update(login('v2', 'first'));
  await site.update(login('s500', 'second'));
  assert.deepEqual(state(), ['v2', 'second']);
  await site.update(login('v3', 'third'));
  await request(site, { rollback: 1 });
  assert.deepEqual(state(), ['v2', 'third']);
});

test('an automatic rollback goes on without a port that was taken, and says so', async (t) => {
  const site = await start(t, {
    spec: { update: { order: 1, failureAction: FailureAction.ROLLBACK } },
  });
  await site.update(ports(8080, 8081));
  await site.submit((spec) => ports()(image('s500')(spec)));
  const other = ServiceSpec.fromPartial({
    annotations: { name: 'other' },
    task: site.service.spec?.task,
    mode: { $case: 'replicated', replicated: { replicas: 0 } },
  });
  await site.plane.control.createService({ spec: ports(8080)(other) });
  assert.deepEqual([await site.settle(), site.running], ['ROLLBACK_COMPLETED', 'v1']);
  assert.match(site.service.updateStatus?.message ?? '', /port 8080 was not restored/);
  assert.deepEqual(
    site.tasks[0]?.endpoint?.ports.map(({ publishedPort }) => publishedPort),
    [8081],
  );
});

test('the probe asks the check path', async (t) => {
  const site = await start(t, { route: 'web.test:80,tls=off,check=/ready' });
  site.app = ({ image, path }) => (image === (path === '/' ? 'v2' : 'v3') ? 500 : 200);
  assert.deepEqual(
    [await site.update(image('v2')), await site.update(image('v3'))],
    ['COMPLETED', 'PAUSED'],
  );
});

test("a drain waits for the replacement's answers", async (t) => {
  const site = await start(t);
  const old = site.tasks[0]!;
  site.app = ({ taskId }) => (taskId === old.id ? 200 : 503);
  await site.plane.store.update((tx) => {
    const node = tx.get('node', old.nodeId)!;
    tx.update('node', {
      ...node,
      spec: { ...node.spec!, availability: NodeSpec_Availability.DRAIN },
    });
  });
  await site.plane.run(60_000);
  assert.deepEqual(
    site.tasks.filter(isRunning).map(({ id }) => id),
    [old.id],
  );
  site.app = () => 200;
  await site.plane.run(5_000);
  assert.deepEqual([site.running, ids(site).includes(old.id)], ['v1', false]);
});

test('a rollback to the earlier release passes over a scale and a forced restart', async (t) => {
  const site = await start(t);
  await site.update(image('v2'));
  await site.update(withForcedUpdate);
  await site.submit((spec) => withReplicas(spec, 2));
  await request(site, { rollback: 1, restoresRelease: true });
  assert.equal(site.running, 'v1 v1');
  assert.match(
    releaseWarnings(site.service, site.service, { rollback: 1 }).join(),
    /the last one left/,
  );
});

test("a retry in place fails while clients' requests do", async (t) => {
  const site = await start(t, { ...STOP_FIRST, labels: { [RESPONSE_TIMEOUT_LABEL]: '3s' } });
  assert.equal(await site.update(image('s500')), 'PAUSED');
  await site.plane.run(20_000);
  site.app = () => 200;
  for (const [taskIds, state] of [
    [ids(site), 'PAUSED'],
    [[], 'COMPLETED'],
  ] as const) {
    const failingRoutes = FailingRoutes.fromPartial({
      routes: [{ name: 'web.test', response: '500', taskIds }],
    });
    // No agent's heartbeat replaces the report of this entry node.
    const entry = Node.fromPartial({
      id: 'entry',
      spec: { availability: NodeSpec_Availability.PAUSE, membership: 1 },
      status: { state: NodeState.READY },
    });
    await site.plane.store.update((tx) => {
      const stored = tx.get('node', entry.id);
      tx[stored ? 'update' : 'create']('node', { ...(stored ?? entry), failingRoutes });
    });
    assert.equal(await request(site, {}), state);
  }
});

test('visitors do not give a single task that answers 400 the time of an outage', async (t) => {
  const site = await start(t, STOP_FIRST);
  site.rps = 5;
  await site.plane.run(10_000);
  await site.submit(image('s400'));
  await site.plane.run(45_000);
  assert.ok(isRejected(site.service));
});

test("the task that a canary's later step adds gets no requests while it starts", async (t) => {
  const site = await start(t, { replicas: 2, policy: 'steps=10/100,interval=5s' });
  site.app = ({ taskId }) => (taskId === site.tasks[3]?.id ? 503 : 200);
  await site.submit();
  await site.plane.run(40_000);
  assert.deepEqual([site.tasks.length, site.running], [4, 'v1 v1 v2']);
});

test('a maintenance page excuses no error of the next release, and an error that stays is reported', async (t) => {
  const site = await start(t, { image: 's503' });
  for (const name of ['s500', 's400']) assert.equal(await site.update(image(name)), 'PAUSED');
  assert.equal(await site.update(image('s503b')), 'COMPLETED');
  assert.match(releasesOf(site.service).accepted.warning ?? '', /got 503 .* 503 from the old one/);
});

test("the automatic rollback of a volume's writer says that its data stays", async (t) => {
  const site = await start(t, { spec: { update: { failureAction: FailureAction.ROLLBACK } } });
  const mounts = [
    Mount.fromPartial({ type: Mount_MountType.VOLUME, source: 'data', target: '/data' }),
  ];
  await site.update((spec) => withContainer(spec, { mounts }));
  assert.equal(await site.update(image('s500')), 'ROLLBACK_COMPLETED');
  assert.match(site.service.updateStatus?.message ?? '', /may have migrated/);
});

test('a longer listen timeout reaches a task that is starting', async (t) => {
  const site = await start(t);
  await site.submit(image('s503'));
  await site.plane.run(3_000);
  const listenWait = { ports: ['80/tcp'], timeoutMs: 150_000, startupMs: 0 };
  await site.plane.store.update((tx) => tx.update('task', { ...site.tasks[1]!, listenWait }));
  await site.submit(label(LISTEN_TIMEOUT_LABEL, '10m'));
  await site.plane.run(500_000);
  assert.deepEqual([site.tasks[1]?.listenWait?.timeoutMs, site.running], [600_000, 'v1']);
});

test('a rollback that fails names the way back', async (t) => {
  const site = await start(t);
  await site.update(image('v2'));
  const ended = request(site, { rollback: 1 });
  const stop = site.plane.store.subscribe(() => {
    const task = site.tasks.find((one) => isRunning(one) && imageOf(one.spec) === 'v1');
    if (task) site.plane.nodes.find(({ id }) => id === task.nodeId)?.engine.exit(task.id, 1);
  });
  assert.equal(await ended, 'ROLLBACK_PAUSED');
  stop();
  assert.match(failureAdvice(site.service).advice, /swarmctl service rollback app_web/);
});
