import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STACK_IMAGE_LABEL, STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import { deferred } from '../../../../common/async/deferred.ts';
import { CRON_LABELS } from '../../../../common/formats/cron/labels.ts';
import { containerOf, withContainer } from '../../../../manager/model/specs/specs.ts';
import { STABLE_MS } from '../../../../manager/model/thresholds.ts';
import { Node } from '../../../../proto/gen/swarm/objects.ts';
import {
  HealthConfig,
  NetworkSpec,
  RestartPolicy_RestartCondition,
  SecretSpec,
  ServiceSpec,
} from '../../../../proto/gen/swarm/specs.ts';
import {
  NodeRole,
  UpdateConfig_FailureAction,
  UpdateConfig_UpdateOrder,
} from '../../../../proto/gen/swarm/types.ts';
import { describeChanges, StackBench } from './bench.ts';
import { deployOf, service } from './models.ts';

const scaled =
  (replicas: number) =>
  (spec: ServiceSpec): ServiceSpec => ({
    ...spec,
    mode: { $case: 'replicated', replicated: { replicas } },
  });

test('dependencies and pre-start steps order a deploy, and an unchanged one writes nothing', async (t) => {
  const bench = await StackBench.start(t);
  const file = [
    service('web', { needs: { seed: 'completed' }, preStart: ['done1', 'done2'] }),
    service('seed', { isJob: true, image: 'done-seed', needs: { db: 'healthy' } }),
    service('db'),
  ];
  assert.deepEqual(await bench.deploy(file), [
    'create app_default',
    'create app_db',
    'create app_seed',
    'run app_web-pre-start-1',
    'run app_web-pre-start-2',
    'create app_web',
  ]);
  assert.deepEqual(bench.images, ['db', 'done-seed', 'done1', 'done2', 'web']);
  const [db, seed] = bench.started;
  assert.ok(seed!.at - db!.at >= STABLE_MS, 'the job started before the database was stable');
  const index = bench.plane.store.appliedIndex;
  assert.deepEqual(await bench.deploy(file), []);
  assert.equal(bench.plane.store.appliedIndex, index);
  assert.equal(await bench.state(), 'deployed 1');
});

test('a plan shows changes made by hand, and keeps the scale and ForceUpdate', async (t) => {
  const bench = await StackBench.start(t);
  const file = [service('web'), service('db', { replicas: 1 })];
  await bench.deploy(file);
  await bench.update('web', (spec) => ({
    ...scaled(3)(spec),
    task: { ...spec.task!, forceUpdate: 1 },
  }));
  await bench.update('db', scaled(2));
  await bench.plane.run(20_000);
  assert.deepEqual(await bench.deploy(file), ['update app_db']);
  await bench.update('web', (spec) => withContainer(spec, { image: 'patched' }));
  await bench.plane.run(20_000);
  assert.equal(bench.image('web'), 'patched');
  assert.deepEqual(await bench.deploy(file), ['update app_web (restarts)']);
  assert.equal(bench.plane.running(bench.service('web')!.id), 3);
  assert.equal(bench.plane.running(bench.service('db')!.id), 1);
});

test('nothing changes when any object is invalid', async (t) => {
  const bench = await StackBench.start(t);
  const { control, store } = bench.plane;
  await control.createService({ spec: service('taken', { port: 81, networks: [] }).spec! });
  await bench.deploy([service('web')]);
  const index = store.appliedIndex;
  const internal = { networks: [{ annotations: { name: 'app_default' }, internal: true }] };
  const cases = [
    [[service('taken')], {}, /service app_taken already exists and is not part of any stack/],
    [[service('b', { port: 81 })], {}, /service app_b: port '81' is already in use/],
    [[service('b', { port: 82 }), service('c', { port: 82 })], {}, /service app_c: port '82'/],
    [[service('b', { secret: 'missing' })], {}, /secret not found: missing/],
    [[service('b', { networks: ['missing'] })], {}, /network missing not found/],
    [[service('b', { preStart: ['UPPER CASE'] })], {}, /service app_b: pre-start step 1: /],
    [[service('b', { replicas: 100_001 })], {}, /over the limit/],
    [
      [service('b', { needs: { c: 'started' } }), service('c', { needs: { b: 'started' } })],
      {},
      /b -> c -> b/,
    ],
    [[service('b', { needs: { web: 'completed' } })], {}, /restarted whenever it exits/],
    [[service('b', { needs: { nobody: 'started' } })], {}, /depends on nobody/],
    [[], { model: internal }, /network app_default cannot be changed: it differs in internal/],
    [[service('b', { preStart: ['x'.repeat(2 ** 21)] })], {}, /size of a service of a stack/],
    [[], { only: ['nobody'] }, /has no service nobody/],
    [[], { options: { baseRevision: 0 } }, /it is at revision 1, not 0/],
  ] as const;
  for (const [more, init, error] of cases) {
    const file = [service('web', { image: 'new' }), ...more];
    await assert.rejects(bench.submit(file, { ...init, password: 'x' }), error);
  }
  const plan = await bench.submit([service('web', { image: 'new' })], {
    options: { dryRun: true },
  });
  assert.deepEqual(describeChanges(plan), ['update app_web (restarts)']);
  assert.equal(store.appliedIndex, index);
});

test('a crash loop fails a deploy with its task, and the unchanged file fails again', async (t) => {
  const bench = await StackBench.start(t);
  const file = [service('db', { image: 'crash' }), service('web', { needs: { db: 'healthy' } })];
  await bench.deploy(file);
  assert.match(await bench.state(), /^failed 1: service app_db: 3 tasks in a row ended: .*exit/);
  const [db, web] = (await bench.status())!.Services;
  assert.equal(bench.plane.store.view((tx) => tx.get('task', db!.FailedTask!))?.serviceId, db!.ID);
  assert.equal(web?.ID, undefined);

  await bench.deploy(file.slice(0, 1));
  assert.deepEqual(await bench.deploy(file.slice(0, 1)), []);
  assert.match(await bench.state(), /^failed 2: service app_db/);
});

test('an optional dependency may fail without keeping its dependent from starting', async (t) => {
  const bench = await StackBench.start(t);
  const web = service('web', { needs: { cache: 'healthy' }, dependency: { isOptional: true } });
  await bench.deploy([service('cache', { image: 'crash' }), web]);
  assert.match(await bench.state(), /^failed 1: service app_cache/);
  assert.deepEqual(bench.names('service'), ['app_cache', 'app_web']);
});

test('a deploy ends when a task cannot be placed, or a job never completes', async (t) => {
  const bench = await StackBench.start(t, 1);
  await bench.deploy([service('web', { task: { placement: { constraints: ['node.id==none'] } } })]);
  assert.match(
    await bench.state(),
    /^failed 1: service app_web: a task cannot be scheduled: no suitable node/,
  );
  await bench.deploy([service('job', { isJob: true })], { options: { timeoutSeconds: 5 } });
  assert.match(await bench.state(), /^failed 2: service app_job: timed out after 5 s/);
});

test('of two deploys at once one wins, and only a forced one supersedes it', async (t) => {
  const bench = await StackBench.start(t);
  const deploy = (image: string) =>
    bench.plane.control.deployStack(deployOf([service('web', { image })]));
  const [first, second] = await Promise.allSettled([deploy('a'), deploy('b')]);
  assert.equal(first?.status, 'fulfilled');
  assert.equal(second?.status === 'rejected' && second.reason.httpStatus, 409);
  assert.match((await deploy('a')).warnings.join(), /already under way as revision 1/);
  await bench.deploy([service('web', { image: 'c' })], { force: true });
  assert.equal(await bench.state(), 'deployed 2');
  assert.equal(bench.image('web'), 'c');
});

test('a change of mode replaces the service, and a cron job is ready at once', async (t) => {
  const bench = await StackBench.start(t);
  const annotations = { name: 'app_cron', labels: { [CRON_LABELS.schedule]: '0 0 1 1 *' } };
  const cron = service('cron', { isJob: true, spec: { annotations } });
  await bench.deploy([service('web'), cron]);
  const global = service('web', { spec: { mode: { $case: 'global', global: {} } } });
  assert.deepEqual(await bench.deploy([global, cron]), ['replace app_web (restarts)']);
  assert.equal(await bench.state(), 'deployed 2');
  assert.equal(bench.plane.containers(bench.service('web')!.id), 2);
});

test('a dependency with restart replaces its dependents, and a port moves between services', async (t) => {
  const bench = await StackBench.start(t);
  const web = (port: number) =>
    service('web', { port, needs: { db: 'healthy' }, dependency: { restarts: true } });
  await bench.deploy([service('db'), web(80)]);
  assert.deepEqual(await bench.deploy([service('db', { image: 'db2' }), web(80)]), [
    'update app_db (restarts)',
    'update app_web (restarts)',
  ]);
  assert.deepEqual(bench.images, ['db', 'web', 'db2', 'web']);
  await bench.deploy([service('proxy', { port: 80 }), service('db', { image: 'db3' }), web(81)]);
  assert.equal(await bench.state(), 'deployed 3');
});

test('a stack of the Docker CLI is adopted without restarting a task', async (t) => {
  const bench = await StackBench.start(t);
  const { control } = bench.plane;
  const labels = { [STACK_LABEL]: 'app' };
  await control.createNetwork({
    spec: NetworkSpec.fromPartial({ annotations: { name: 'app_default', labels } }),
  });
  const data = Buffer.from('x');
  const { id: secretId } = (
    await control.createSecret({
      spec: SecretSpec.fromPartial({ annotations: { name: 'app_password', labels }, data }),
    })
  ).secret;
  const annotations = { name: 'app_web', labels: { ...labels, [STACK_IMAGE_LABEL]: 'web' } };
  const web = service('web', { secret: 'app_password', spec: { annotations } });
  const spec = withContainer(web.spec!, {
    image: `web:latest@sha256:${'0'.repeat(64)}`,
    labels: { a: '1', b: '2' },
    secrets: [
      {
        secretId,
        secretName: 'app_password',
        file: { name: 'password', uid: '0', gid: '0', mode: 0 },
      },
    ],
  });
  await control.createService({
    spec: ServiceSpec.fromPartial({
      ...spec,
      task: { ...spec.task, placement: { platforms: [{ os: 'linux' }] } },
    }),
  });
  await bench.until(() => bench.started.length === 1);
  assert.equal(await bench.state(), 'unmanaged 0');
  const ours = { ...web, spec: withContainer(web.spec!, { labels: { b: '2', a: '1' } }) };
  assert.deepEqual(await bench.deploy([ours], { password: 'x' }), []);
  assert.equal(await bench.state(), 'deployed 1');
  assert.equal(bench.started.length, 1);
});

test('500 services are written in a few Raft entries', async (t) => {
  const bench = await StackBench.start(t, 0);
  let entries = 0;
  bench.plane.store.subscribe(({ changes }) => {
    if (changes.some(({ kind }) => kind === 'service')) entries++;
  });
  const file = Array.from({ length: 500 }, (_, i) =>
    service(`s${i}`, { replicas: 0, networks: [] }),
  );
  await bench.deploy(file);
  assert.equal(await bench.state(), 'deployed 1');
  assert.equal(bench.names('service').length, 500);
  assert.equal(entries, 3);
});

test('a deploy is refused while a manager would drop stacks', async (t) => {
  const bench = await StackBench.start(t, 0);
  const { store } = bench.plane;
  const description = { hostname: 'old', engine: { engineVersion: '0.1.0' }, featureLevel: 1 };
  await store.update((tx) =>
    tx.create('node', Node.fromPartial({ id: 'old', role: NodeRole.MANAGER, description })),
  );
  await assert.rejects(
    bench.submit([service('web')], { password: 'x' }),
    /a stack requires feature level 2 on all managers/,
  );
  assert.deepEqual(bench.names('secret'), []);
});

/** As a Compose service with `restart: "no"` and the default update settings. */
const neverRestarted = (image: string, port = 0) =>
  service('once', {
    image,
    port,
    task: { restart: { condition: RestartPolicy_RestartCondition.NONE } },
    spec: {
      update: {
        parallelism: 1,
        failureAction: UpdateConfig_FailureAction.ROLLBACK,
        order: UpdateConfig_UpdateOrder.START_FIRST,
      },
    },
  });

test('a one-shot service can be changed, whether its last run succeeded or failed', async (t) => {
  for (const first of ['done1', 'crash']) {
    const bench = await StackBench.start(t);
    await bench.deploy([neverRestarted(first)]);
    await bench.deploy([neverRestarted('done2')]);
    assert.deepEqual([await bench.state(), bench.images], ['deployed 2', [first, 'done2']]);
  }
});

test('a task that exits with 0 in place of a server with a port fails the deploy', async (t) => {
  const bench = await StackBench.start(t);
  await bench.deploy([neverRestarted('server', 8080)]);
  await bench.deploy([neverRestarted('done', 8080)]);
  assert.match(await bench.state(), /^failed 2: .*rolled back/);
});

test('the status tells that a one-shot service has completed, and that a cron job is scheduled', async (t) => {
  const bench = await StackBench.start(t);
  const annotations = { name: 'app_tick', labels: { [CRON_LABELS.schedule]: '@daily' } };
  await bench.deploy([
    neverRestarted('done'),
    service('tick', { isJob: true, spec: { annotations } }),
  ]);
  assert.deepEqual(
    (await bench.status())?.Services.map(
      ({ UpToDate, Desired, Message }) => `${UpToDate}/${Desired} ${Message}`,
    ),
    ['1/1 completed', '0/0 scheduled'],
  );
});

test('a network that was created as attachable stays so, with a warning', async (t) => {
  const bench = await StackBench.start(t, 1);
  const networks = [{ annotations: { name: 'app_default' }, attachable: true }];
  await bench.deploy([service('web')], { model: { networks } });
  assert.match((await bench.submit([service('web')])).warnings.join(), /stays attachable/);
});

test("a dependent starts after its dependency's process, but before that is healthy", async (t) => {
  const bench = await StackBench.start(t, 1);
  const [node = assert.fail()] = bench.plane.nodes;
  const db = service('db');
  Object.assign(containerOf(db.spec) ?? {}, {
    healthcheck: HealthConfig.fromPartial({ test: ['CMD', 'false'] }),
  });
  const started = deferred<void>();
  node.engine.slowStart = started.promise;
  await bench.submit([db, service('web', { needs: { db: 'started' } })]);
  await bench.plane.run(5_000);
  const written = bench.names('service');
  started.resolve();
  assert.deepEqual(written, ['app_db']);
  await bench.until(() => bench.images.length === 2);
  assert.deepEqual(bench.images, ['db', 'web']);
});
