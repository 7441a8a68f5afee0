import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deferred } from '../../../../common/async/deferred.ts';
import { slotVolumeName } from '../../../../common/data/names.ts';
import { CRON_LABELS } from '../../../../common/formats/cron/labels.ts';
import { removableVolume } from '../../../../manager/data/records/stack-volumes.ts';
import {
  alertContext,
  candidatesFor,
} from '../../../../manager/health/alerts/evaluation/targets.ts';
import { isUpdatePaused } from '../../../../manager/model/releases/facts.ts';
import { withContainer } from '../../../../manager/model/specs/specs.ts';
import { isRunnable } from '../../../../manager/model/tasks/tasks.ts';
import { taskVolumes } from '../../../../manager/model/volumes/claims.ts';
import { oneOffStatus } from '../../../../manager/stacks/one-off/status.ts';
import { BackupRun, BackupRun_Type } from '../../../../proto/gen/swarm/backups.ts';
import { CreateOneOffRequest } from '../../../../proto/gen/swarm/control.ts';
import { type Service, VolumeMove } from '../../../../proto/gen/swarm/objects.ts';
import {
  NodeSpec_Availability as Availability,
  Mount,
  NodeSpec,
} from '../../../../proto/gen/swarm/specs.ts';
import {
  UpdateConfig_FailureAction as FailureAction,
  UpdateConfig_UpdateOrder as Order,
} from '../../../../proto/gen/swarm/types.ts';
import { serviceSpec } from '../control-fixture.ts';
import { DENIED, originOf } from '../policy/fixture.ts';
import { StackBench } from './bench.ts';
import { BIND, mount, service } from './models.ts';

const GLOBAL = { mode: { $case: 'global', global: {} } } as const;
const idOf = (bench: StackBench, key: string) => bench.service(key)?.id ?? '';
const tasksOf = ({ plane }: StackBench, serviceId: string) =>
  plane.store.view((tx) => tx.find('task', { serviceId }).filter(isRunnable));
const places = (bench: StackBench, key: string) =>
  tasksOf(bench, idOf(bench, key))
    .map(({ slot, nodeId }) => `${slot} ${nodeId}`)
    .sort();
const stateOf = ({ plane }: StackBench, job: Service) =>
  plane.store.view((tx) => oneOffStatus(tx, job)).State;
const scale = (bench: StackBench, key: string, replicas: number) =>
  bench.update(key, (spec) => ({
    ...spec,
    mode: { $case: 'replicated', replicated: { replicas } },
  }));

async function act(bench: StackBench, action: 'stop' | 'start' | 'restart', ...keys: string[]) {
  for (const key of keys)
    await bench.plane.control[`${action}Service`]({ serviceId: idOf(bench, key) });
  await bench.plane.run(10_000);
}

async function oneOff(bench: StackBench, key: string, init: Partial<CreateOneOffRequest> = {}) {
  const request = CreateOneOffRequest.fromPartial({
    serviceId: idOf(bench, key),
    args: ['sh'],
    ...init,
  });
  const { service: job } = await bench.plane.control.createOneOff(request);
  await bench.plane.run(2_000);
  return job;
}

test('a stop outlasts a failover, and a start resumes every slot at its data', async (t) => {
  const bench = await StackBench.start(t);
  const keys = ['db', 'agent', 'done'];
  const task = { restart: { condition: 0 } };
  await bench.deploy([
    service('db', { replicas: 3, volume: 'app_{{.Task.Slot}}', task }),
    service('agent', { spec: GLOBAL, task }),
    service('done', { isJob: true }),
  ]);
  const before = keys.map((key) => places(bench, key));
  const completed = tasksOf(bench, idOf(bench, 'done'));
  await act(bench, 'stop', ...keys);
  await bench.plane.newLeader();
  await bench.plane.run(10_000);
  assert.equal(await bench.state(), 'stopped 1');
  assert.deepEqual(
    keys.map((key) => bench.plane.running(idOf(bench, key))),
    [0, 0, 0],
  );
  const target = { type: 'service', id: idOf(bench, 'db') } as const;
  assert.deepEqual(
    bench.plane.store.view((tx) => candidatesFor(alertContext(tx, 0), target)),
    [],
  );
  await act(bench, 'start', ...keys);
  assert.deepEqual(
    keys.map((key) => places(bench, key)),
    before,
  );
  assert.deepEqual(tasksOf(bench, idOf(bench, 'done')), completed);
});

test('scaling and a rollback leave a service stopped, and a deploy starts it', async (t) => {
  const bench = await StackBench.start(t);
  await bench.deploy([service('web')]);
  await bench.deploy([service('web', { image: 'two' })]);
  await scale(bench, 'web', 3);
  await bench.plane.run(2_000);
  await act(bench, 'stop', 'web');
  await scale(bench, 'web', 2);
  await bench.rollback();
  assert.deepEqual([await bench.state(), places(bench, 'web')], ['stopped 3', []]);
  assert.deepEqual(await bench.deploy([service('web')]), ['update app_web']);
  assert.equal(bench.plane.running(idOf(bench, 'web')), 2);
});

test('a stopped cron job ends its run, and catches up on nothing', async (t) => {
  const bench = await StackBench.start(t, 1);
  const labels = { [CRON_LABELS.schedule]: '* * * * *', [CRON_LABELS.catchUp]: '1h' };
  await bench.deploy([
    service('cron', { isJob: true, spec: { annotations: { name: 'app_cron', labels } } }),
  ]);
  await bench.until(() => bench.images.length === 1);
  await act(bench, 'stop', 'cron');
  await bench.plane.run(60_000);
  await act(bench, 'start', 'cron');
  assert.deepEqual(places(bench, 'cron'), []);
  await bench.until(() => bench.images.length === 2);
});

test('a restart keeps the rollback target, and does not fall back to it', async (t) => {
  const bench = await StackBench.start(t, 1);
  const web = (image: string) => [
    service('web', { image, spec: { update: { failureAction: FailureAction.ROLLBACK } } }),
  ];
  await bench.deploy(web('one'));
  await bench.deploy(web('two'));
  const { previousSpec, id } = bench.service('web') as Service;
  await act(bench, 'restart', 'web');
  assert.deepEqual(await bench.deploy(web('two')), []);
  assert.deepEqual(bench.service('web')?.previousSpec, previousSpec);
  await bench.plane.control.restartService({ serviceId: id });
  await bench.until(() => bench.images.length === 4);
  bench.plane.nodes[0]?.engine.exit(tasksOf(bench, id)[0]?.id ?? '', 1);
  await bench.until(() => isUpdatePaused(bench.service('web') as Service));
  assert.equal(bench.image('web'), 'two');
});

test("a one-off job has its replica's volumes, and waits rather than run elsewhere", async (t) => {
  const bench = await StackBench.start(t);
  const mounts = [
    mount('app_cache'),
    { type: 1, source: '{{.Service.Name}}-{{.Task.Slot}}', target: '/a' },
  ];
  await bench.deploy([
    service('db', { replicas: 2, mounts }),
    service('web', { replicas: 2, volume: 'app_web' }),
  ]);
  const dataOf = (id: string) =>
    tasksOf(bench, id)
      .filter(({ slot }) => slot === 2)
      .map((task) => ({
        nodeId: task.nodeId,
        volumes: bench.plane.store.view((tx) => taskVolumes(tx, task)),
      }));
  assert.deepEqual(dataOf((await oneOff(bench, 'db', { index: 2 })).id), dataOf(idOf(bench, 'db')));
  await assert.rejects(oneOff(bench, 'db', { index: 3 }), /has no replica 3/);

  const [home] = dataOf(idOf(bench, 'web'));
  await act(bench, 'stop', 'web');
  await bench.plane.nodes.find(({ id }) => id === home?.nodeId)?.powerOff();
  await bench.plane.run(30_000);
  assert.equal(stateOf(bench, await oneOff(bench, 'web', { index: 2 })), 'pending');
});

test("a one-off job keeps its image's volumes if its service does", async (t) => {
  const bench = await StackBench.start(t, 1);
  const services = [service('db'), service('dump', { isJob: true })];
  await bench.deploy(services.map((one) => ({ ...one, isOnDemand: true })));
  const keeps = async (key: string) =>
    tasksOf(bench, (await oneOff(bench, key)).id)[0]?.volumePlacement?.keepsImageVolumes;
  assert.deepEqual([await keeps('db'), await keeps('dump')], [true, false]);
});

test('a one-off job is refused during a move or restore of its volumes', async (t) => {
  const bench = await StackBench.start(t, 2);
  const { store, nodes } = bench.plane;
  await bench.deploy([
    service('db', { volume: 'app_data' }),
    { ...service('tool', { volume: 'app_data' }), isOnDemand: true },
    service('agent', { volume: 'app_state', spec: GLOBAL }),
  ]);
  const fromNodeId = tasksOf(bench, idOf(bench, 'db'))[0]?.nodeId;
  const toNodeId = nodes.find(({ id }) => id !== fromNodeId)?.id;
  await store.update((tx) => {
    tx.create(
      'move',
      VolumeMove.fromPartial({ id: 'move', volumes: ['app_data'], fromNodeId, toNodeId }),
    );
    tx.create(
      'backupRun',
      BackupRun.fromPartial({
        id: 'run',
        type: BackupRun_Type.RESTORE,
        volumes: [{ name: 'app_state' }],
      }),
    );
  });
  await Promise.all([
    assert.rejects(oneOff(bench, 'db'), /app_data is being moved/),
    assert.rejects(oneOff(bench, 'tool'), /app_data is being moved/),
    assert.rejects(oneOff(bench, 'agent'), /app_state is being restored/),
  ]);
});

test('a one-off job without its sidecars runs at their data', async (t) => {
  const bench = await StackBench.start(t);
  const items = [{ name: 'side', container: { image: 'side', mounts: [mount('app_side')] } }];
  await bench.deploy([service('db', { task: { sidecars: { items } } })]);
  const nodeOf = (id: string) => tasksOf(bench, id).map(({ nodeId }) => nodeId);
  assert.deepEqual(nodeOf((await oneOff(bench, 'db')).id), nodeOf(idOf(bench, 'db')));
});

test('a one-off job of a sidecar that never ran leaves its image volume to the sidecar', async (t) => {
  const bench = await StackBench.start(t, 1);
  const [node = assert.fail()] = bench.plane.nodes;
  node.engine.images['side'] = { volumes: ['/state'] };
  const withSidecar = (memoryBytes: number) => {
    const resources = { reservations: { memoryBytes } };
    const items = [{ name: 'side', container: { image: 'side' }, resources }];
    const spec = { update: { order: Order.START_FIRST } };
    return [service('db', { spec, task: { sidecars: { items } } })];
  };
  await bench.deploy([service('db')]);
  await bench.submit(withSidecar(1e12));
  await bench.plane.run(2_000);
  await oneOff(bench, 'db', { sidecar: 'side', isDetached: true });
  await bench.deploy(withSidecar(0), { force: true });
  const name = slotVolumeName({ service: 'app_side', slot: 1 }, '/state');
  assert.match(`${node.volumes.contents.get(name)}`, /^app_db-run-.*,app_/);
});

test('a one-off job without its sidecars never gets an empty copy of a newly shared volume', async (t) => {
  const bench = await StackBench.start(t);
  const withSidecar = (key: string, volume: string) => {
    const items = [{ name: `${key}-side`, container: { image: 'side', mounts: [mount(volume)] } }];
    return service(key, { task: { sidecars: { items } } });
  };
  const services = [service('db', { volume: 'app_data' }), withSidecar('web', 'app_side')];
  await bench.deploy(services);
  const nodeOf = (id: string) => tasksOf(bench, id)[0]?.nodeId;
  const home = nodeOf(idOf(bench, 'db'));
  assert.notEqual(nodeOf(idOf(bench, 'web')), home);
  await bench.deploy([...services, { ...withSidecar('tool', 'app_data'), isOnDemand: true }]);
  await act(bench, 'stop', 'web');
  await bench.update('web', (spec) =>
    withContainer(spec, { mounts: [Mount.fromPartial(mount('app_data'))] }),
  );
  await assert.rejects(oneOff(bench, 'web'), /volume app_data is on .*, but this replica/);
  assert.equal(nodeOf((await oneOff(bench, 'tool')).id), home);
});

test("a one-off job's index counts the paused nodes of a global service", async (t) => {
  const bench = await StackBench.start(t);
  await bench.deploy([service('agent', { spec: GLOBAL })]);
  const [first = '', second] = bench.plane.nodes.map(({ id }) => id).sort();
  await bench.plane.store.update((tx) => {
    const node = tx.get('node', first);
    assert.ok(node);
    tx.update('node', {
      ...node,
      spec: NodeSpec.fromPartial({ ...node.spec, availability: Availability.PAUSE }),
    });
  });
  const job = await oneOff(bench, 'agent', { index: 2 });
  assert.equal(tasksOf(bench, job.id)[0]?.nodeId, second);
  await assert.rejects(oneOff(bench, 'agent', { index: 1 }), /accepts no tasks/);
});

test('a one-off job waits for its client, survives a deploy, and expires with its lease', async (t) => {
  const bench = await StackBench.start(t, 1);
  const { plane } = bench;
  await bench.deploy([service('web', { volume: 'app_data' })]);
  const job = await oneOff(bench, 'web');
  assert.equal(stateOf(bench, job), 'ready');
  await plane.control.startService({ serviceId: job.id });
  const changed = [service('web', { image: 'two', volume: 'app_data' })];
  assert.deepEqual(await bench.deploy(changed, { prune: true }), ['update app_web (restarts)']);
  for (let count = 0; count < 2; count++) {
    await plane.control.renewOneOff({ serviceId: job.id });
    await plane.run(40_000);
  }
  assert.equal(stateOf(bench, job), 'running');
  await plane.newLeader();
  await bench.until(() => plane.containers(job.id) === 0);
  assert.deepEqual(bench.names('service'), ['app_web']);
});

test('a one-off job whose node is lost does not run again', async (t) => {
  const bench = await StackBench.start(t);
  await bench.deploy([service('web')]);
  const job = await oneOff(bench, 'web', { isDetached: true });
  await bench.plane.nodes.find(({ id }) => id === tasksOf(bench, job.id)[0]?.nodeId)?.powerOff();
  await bench.plane.run(40_000);
  assert.deepEqual([stateOf(bench, job), tasksOf(bench, job.id)], ['failed', []]);
  await assert.rejects(bench.plane.control.runJob({ serviceId: job.id }), /one-off/);
});

test('the operations check role and stack, and a deployer cannot enter a host mount', async (t) => {
  const bench = await StackBench.start(t, 1);
  const { control } = bench.plane;
  await bench.deploy([service('web'), service('host', { mounts: [BIND] })]);
  const requestFor = (key: string) =>
    CreateOneOffRequest.fromPartial({ serviceId: idOf(bench, key) });
  const others = [originOf('viewer'), originOf('deployer', 'other')];
  for (const name of ['stopService', 'startService', 'restartService', 'createOneOff'] as const) {
    for (const origin of others)
      await assert.rejects(control[name](requestFor('web'), origin), DENIED);
    await control[name](requestFor('web'), originOf('deployer'));
  }
  await assert.rejects(control.createOneOff(requestFor('web'), originOf('operator')), DENIED);
  await assert.rejects(control.createOneOff(requestFor('host'), originOf('deployer')), DENIED);
  for (const origin of others)
    await assert.rejects(control.releaseStackVolume({ name: 'app', volume: 'x' }, origin), DENIED);
});

test("only a removed stack's own, unshared and unused volumes can be removed", async (t) => {
  const bench = await StackBench.start(t, 1);
  const { control, store } = bench.plane;
  const shared = mount('app_shared', {
    volumeOptions: { labels: { 'swarm.shared-with': 'blog' } },
  });
  await bench.deploy([
    service('db', {
      mounts: [shared, ...['app_own', 'app_used', 'foreign'].map((name) => mount(name))],
    }),
  ]);
  await control.createService({
    spec: withContainer(serviceSpec('reader'), { mounts: [Mount.fromPartial(mount('app_used'))] }),
  });
  const check = (name: string, stack = 'app') =>
    store.view((tx) => removableVolume(tx, stack, name));
  assert.throws(() => check('app_own'), /still deployed/);
  await control.removeStack({ name: 'app' });
  await bench.until(() => !bench.stack);
  assert.equal(check('app_own')?.copies.length, 1);
  assert.throws(() => check('app_own', 'blog'), /does not own it/);
  assert.throws(() => check('foreign'), /does not own it/);
  assert.throws(() => check('app_shared'), /shared with blog/);
  assert.throws(() => check('app_used'), /outside the stack mounts it/);
});

for (const [kind, init] of Object.entries({ named: { volume: 'app_data' }, image: {} })) {
  test(`no task mounts the ${kind} volume that down --volumes could not reach`, async (t) => {
    const bench = await StackBench.start(t, 1);
    const { plane } = bench;
    const [node = assert.fail()] = plane.nodes;
    node.engine.images['db'] = { volumes: ['/data'] };
    await bench.deploy([service('db', init)]);
    const [[volume, data] = assert.fail()] = node.volumes.contents;
    await node.powerOff();
    await plane.control.removeStack({ name: 'app' });
    await bench.until(() => !bench.stack);
    await plane.control.releaseStackVolume({ name: 'app', volume });
    await bench.submit([service('db', init)]);
    node.mendLine();
    await node.start();
    await plane.run(5_000);
    assert.deepEqual(node.volumes.contents.get(volume), data);
    const errors = plane.store.view((tx) => Array.from(tx.all('task'), (one) => one.status?.err));
    assert.match(`${errors}`, /stale/);
    await node.volumes.disk.remove(volume, false);
    await bench.until(() => plane.running(idOf(bench, 'db')) === 1);
    assert.equal(node.volumes.contents.get(volume)?.length, 1);
  });
}

test('an on-demand deploy starts nothing, and a rollback still undoes the last real deploy', async (t) => {
  const bench = await StackBench.start(t, 1);
  for (const image of ['one', 'two']) await bench.deploy([service('web', { image })]);
  await bench.deploy([{ ...service('tool'), isOnDemand: true }], { only: ['tool'] });
  await bench.rollback();
  assert.deepEqual(bench.images, ['one', 'two', 'one']);
});

test('a removal stops a service only after its dependents have stopped', async (t) => {
  const bench = await StackBench.start(t, 1);
  const [{ engine } = assert.fail()] = bench.plane.nodes;
  await bench.deploy([
    service('db'),
    service('worker', { needs: { db: 'started' } }),
    service('web', { needs: { worker: 'started' } }),
    service('alone'),
  ]);
  const stopped = deferred<void>();
  engine.slowStop = stopped.promise;
  await bench.plane.control.removeStack({ name: 'app' });
  await bench.plane.run(5_000);
  const left = bench.names('service');
  stopped.resolve();
  assert.deepEqual(left, ['app_db', 'app_worker']);
  assert.ok((await bench.until(() => !bench.stack)) < 30_000);
});
