import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { TimeSlices } from '../../../../common/async/time-slices.ts';
import { claimsOf, isWaiting } from '../../../../manager/model/routes/handovers.ts';
import { containerOf, imageOf, withContainer } from '../../../../manager/model/specs/specs.ts';
import { isRunnable } from '../../../../manager/model/tasks/tasks.ts';
import { stackMembers } from '../../../../manager/stacks/members.ts';
import type { StackService } from '../../../../proto/gen/swarm/stacks.ts';
import { UpdateConfig_FailureAction as FailureAction } from '../../../../proto/gen/swarm/types.ts';
import { web as canaryWeb, type WebInit } from '../workloads/canary/bench.ts';
import { StackBench } from './bench.ts';
import { service } from './models.ts';

const SKIP = { skipsResponseCheck: true };
const AUTOMATIC = { rollbackOnFailure: true };
const PAUSES = {
  spec: { update: { parallelism: 1, order: 1, failureAction: FailureAction.PAUSE } },
};
/** Its failed release replaces the only task, and is held. */
const WRITER = {
  volume: 'data',
  spec: { update: { parallelism: 1, failureAction: FailureAction.PAUSE } },
};

function web(image: string, init: WebInit = {}, key = 'web'): StackService {
  const labels = {
    'swarm.update.response-timeout': '3s',
    'swarm.update.listen-timeout': '5s',
    ...init.labels,
  };
  return canaryWeb({ policy: '', replicas: 1, image, ...init, labels }, key);
}

/** The image `http404` answers 404, and so does the port 404. */
async function start(t: TestContext, ...revisions: StackService[][]) {
  const bench = await StackBench.start(t, 1);
  const { plane } = bench;
  const tasks = () => plane.store.view((tx) => [...tx.all('task')].filter(isRunnable));
  plane.sendProbe = async ({ address, port }) => {
    const task = tasks().find(({ networks }) =>
      networks.some((one) => one.addresses[0]?.startsWith(`${address}/`)),
    );
    return {
      status: Number(/^http(\d+)/.exec(imageOf(task?.spec))?.[1] ?? (port === 404 ? 404 : 200)),
    };
  };
  for (const services of revisions) await bench.deploy(services);
  return Object.assign(bench, {
    taskIds: () => tasks().map(({ id }) => id),
    async preview(): Promise<string> {
      const options = { dryRun: true, timeoutSeconds: 0 };
      const { rollbackOf, warnings } = await plane.during(
        plane.control.rollbackStack({ name: 'app', options }),
      );
      return [rollbackOf, ...warnings].join(' | ');
    },
    members: () =>
      new TimeSlices(plane, 'test').run(
        stackMembers(plane.store.draft(), 'app', plane.clock.now()),
      ),
  });
}

test('a held release fails each redeploy, until one skips the check and accepts it in place', async (t) => {
  const bad = [web('http500', WRITER)];
  const bench = await start(t, [web('v1', WRITER)], bad);
  assert.match(await bench.state(), /^failed 2.*500.*--skip-response-check/);
  await bench.plane.run(10_000);
  const tasks = bench.taskIds();
  await bench.deploy(bad);
  assert.match(await bench.state(), /^failed 3.*500.*--skip-response-check/);
  await bench.deploy(bad, SKIP);
  assert.equal(await bench.state(), 'deployed 4');
  assert.deepEqual(bench.taskIds(), tasks);
  assert.equal(bench.service('web')?.releases?.candidate, undefined);
});

test('the check can be skipped while its deploy is under way, and for that deploy only', async (t) => {
  const bench = await start(t, [web('v1')]);
  await bench.submit([web('http404')]);
  await bench.plane.run(1_500);
  await bench.deploy([web('http404')], SKIP);
  assert.equal(await bench.state(), 'deployed 3');
  await bench.deploy([web('http500')]);
  assert.match(await bench.state(), /^failed 4/);
});

test('a failed handover fails each redeploy, until one skips the check', async (t) => {
  const moved = [
    web('v1', { route: '' }),
    web('http500', { route: 'web.test:80,tls=off' }, 'next'),
  ];
  const bench = await start(t, [web('v1')], moved, moved);
  assert.match(await bench.state(), /^failed 3.*--skip-response-check/);
  await bench.deploy(moved, SKIP);
  assert.equal(await bench.state(), 'deployed 4');
});

const twoPorts = (a: number, b: number) => ({
  route: `web.test:${a},tls=off other.test:${b},tls=off third.test:404,tls=off`,
});
for (const [what, first, second] of [
  ['image', [web('http404')], [web('v2')]],
  ['target', [web('v1', twoPorts(404, 80))], [web('v1', twoPorts(80, 80))]],
  ['service', [web('http404')], [web('v2', { route: 'web.test:80,tls=off' }, 'next')]],
] as const) {
  test(`a rollback restores the ${what} that answered 404`, async (t) => {
    const bench = await start(t, [...first]);
    await bench.deploy(second, { prune: true });
    assert.equal(await bench.state(), 'deployed 2');
    await bench.rollback();
    assert.equal(await bench.state(), 'rolled-back 3');
    assert.deepEqual(claimsOf(bench.service('web')!).filter(isWaiting), []);
  });
}

test('a revision records the accepted release of a service that it skips', async (t) => {
  const bench = await start(t, [web('v1', PAUSES)], [web('http500', PAUSES)]);
  await bench.deploy([web('http500', PAUSES), service('db')], { only: ['db'] });
  await bench.deploy([web('v2', PAUSES), service('db')]);
  await bench.rollback();
  assert.deepEqual([await bench.state(), bench.image('web')], ['rolled-back 5', 'v1']);
});

test('only a named rollback restores a release that was rejected after its deploy', async (t) => {
  const bench = await start(t, [web('v1', PAUSES)], [web('http500', { ...PAUSES, replicas: 0 })]);
  assert.equal(await bench.state(), 'deployed 2');
  await bench.deploy([web('http500', PAUSES)]);
  await bench.deploy([web('v2', PAUSES)]);
  assert.match(
    await bench.preview(),
    /^2 \| service app_web keeps its accepted release.*rollback app 2"/,
  );
  await bench.rollback();
  assert.equal(bench.image('web'), 'v2');
  await bench.rollback(2);
  assert.equal(bench.image('web'), 'http500');
});

test('a deploy fails if its update has tolerated the failure of every task', async (t) => {
  const init = { spec: { update: { parallelism: 1, failureAction: FailureAction.CONTINUE } } };
  const bench = await start(t, [web('v1', init)], [web('http500', init)]);
  assert.match(await bench.state(), /^failed 2/);
});

test('an automatic rollback undoes its own release, and none that served before', async (t) => {
  const bench = await start(t, [web('v1', WRITER)]);
  await bench.deploy([web('http500', WRITER)], AUTOMATIC);
  assert.equal(bench.image('web'), 'v1');
  await bench.deploy([web('http500', WRITER)]);
  for (const image of ['http501', 'fixed']) {
    await bench.deploy(
      [web(image, WRITER), service('crash', { needs: { web: 'started' } })],
      AUTOMATIC,
    );
    assert.match(await bench.state(), /^rolled-back/);
    assert.deepEqual([bench.image('web'), bench.image('crash')], [image, undefined]);
    assert.match(
      bench.stack!.revisions.at(-1)!.message,
      /app_web is not rolled back.*migrated data/,
    );
  }
  assert.match(await bench.preview(), /app_web: revision \d is older than a rejected release/);
});

test('a dependent waits for the verdict on its dependency', async (t) => {
  const model = (api: string, image: string) => [
    web(api, {}, 'api'),
    service('web', { image, needs: { api: 'started' } }),
    service('optional', { image, needs: { api: 'started' }, dependency: { isOptional: true } }),
  ];
  const bench = await start(t, model('v1', 'v1'), model('http500', 'v2'));
  assert.deepEqual([bench.image('web'), bench.image('optional')], ['v1', 'v2']);
});

test('a rollback keeps the current login, also for a service that it creates', async (t) => {
  const pulling = (key: string, image: string, registryAuth: string) =>
    service(key, {
      task: {
        runtime: { $case: 'container', container: { image, pullOptions: { registryAuth } } },
      },
    });
  const [expired, valid] = [btoa('{"username":"a"}'), btoa('{"username":"b"}')];
  const bench = await start(t, [
    pulling('web', 'v1', expired),
    pulling('db', 'db', expired),
    pulling('other', 'other.test/x', expired),
  ]);
  await bench.deploy([pulling('web', 'v2', valid)], { prune: true });
  await bench.rollback();
  const loginOf = (key: string) => containerOf(bench.service(key)?.spec)?.pullOptions?.registryAuth;
  assert.deepEqual(['web', 'db', 'other'].map(loginOf), [valid, valid, expired]);
});

test('a rollback warns if it undoes a rollback, or only settings', async (t) => {
  const bench = await start(t, [web('v1')], [web('v2')], [web('v2', { replicas: 2 })]);
  assert.match(await bench.preview(), /^2 \| .*only settings.*rollback app 1"$/);
  await bench.deploy([web('v3')]);
  assert.equal(await bench.preview(), '3');
  await bench.rollback();
  assert.match(await bench.preview(), /^4 \| .*the last rollback left.*rollback app 1"$/);
});

test('the default timeout spares a migration, and the status has its answers', async (t) => {
  const init = { ...WRITER, labels: { 'swarm.update.listen-timeout': '10m' } };
  const bench = await start(t, [web('v1', init)]);
  await bench.submit([web('http503', init)]);
  await bench.plane.run(320_000);
  assert.match(`${(await bench.status())?.Services[0]?.ExposedAnswer}`, /503/);
  bench.plane.sendProbe = async () => ({ status: 403 });
  await bench.settle();
  assert.equal(await bench.state(), 'deployed 2');
  assert.match(`${(await bench.status())?.Services[0]?.CheckWarning}`, /403/);
});

test('a service with a held release starts as the accepted one, and refuses a restart', async (t) => {
  const bench = await start(t, [web('v1', PAUSES)], [web('http500', PAUSES)]);
  for (const action of ['stopService', 'startService'] as const) {
    await bench.plane.control[action]({ serviceId: bench.service('web')!.id });
    await bench.plane.run(15_000);
  }
  await bench.settle();
  const [member] = await bench.members();
  assert.deepEqual([member?.State, bench.images.at(-1)], ['ready', 'v1']);
  assert.match(`${member?.RestartRefusal}`, /rejected release.*stack deploy/);
});

test('a rollback that changes nothing names the earlier release', async (t) => {
  const bench = await start(t, [web('v1')], [web('v2')], [web('v3')]);
  await bench.update('web', (spec) => withContainer(spec, { image: 'v2' }));
  await bench.plane.run(20_000);
  assert.match(await bench.preview(), /^2 \| .*changes no service.*rollback app 1"$/);
});
