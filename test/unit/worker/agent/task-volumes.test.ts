import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import { deferred } from '../../../../common/async/deferred.ts';
import { slotVolumeName } from '../../../../common/data/volume-stamp.ts';
import { VOLUME_RECORD_LIMITS } from '../../../../common/limits/volume-records.ts';
import { Mount_MountType as Type } from '../../../../proto/gen/swarm/specs.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import { task } from '../../manager/nodes/dispatcher/objects.ts';
import { AgentWorld } from './harness.ts';

const owner = { service: 'web', slot: 1 };
const inStack = { serviceAnnotations: { name: 'web', labels: { [STACK_LABEL]: 'app' } } };

async function setUp(t: TestContext) {
  const world = await AgentWorld.start();
  t.after(() => world.agent.stop({ leave: false }));
  const assign = async (id: string, sources: string[], fields: Parameters<typeof task>[2] = {}) => {
    const mounts = sources.map((source, i) => ({
      type: source.startsWith('/') ? Type.BIND : Type.VOLUME,
      source,
      target: `/m${i}`,
    }));
    const spec = {
      runtime: { $case: 'container' as const, container: { image: 'busybox', mounts } },
    };
    await world.manager.put({ tasks: [task(id, 'n1', { spec, ...fields })] });
    await world.run(1_000);
    return world.manager.task(id).status;
  };
  const desire = async (id: string, desiredState: TaskState) => {
    await world.manager.store.update((tx) =>
      tx.update('task', { ...world.manager.task(id), desiredState }),
    );
    await world.run(1_000);
    return world.manager.task(id).status;
  };
  const mounted = (id: string) =>
    world.engine.ofTask(id)?.mounts.map(({ anonymous, name }) => (anonymous ? '' : name));
  return { world, volumes: world.engine.volumes, assign, desire, mounted };
}

test('a slot becomes a user of its data only by starting', async (t) => {
  const { world, volumes, assign } = await setUp(t);
  const sources = ['data', '/srv/db/', '/run/x.sock', '/srv/{{.Task.ID}}', 'tmp-{{.Task.ID}}'];
  const volumePlacement = { owner, volumes: [{ name: 'data', isPinned: true }] };
  world.engine.startError = new Error('no such command');
  await assign('t1', sources, { volumePlacement });
  assert.equal(volumes.stamps.inventory().length, 0);
  assert.equal(volumes.stored.get('data')?.isProvisional, true);
  world.engine.startError = undefined;
  await assign('t2', sources, { volumePlacement });
  assert.deepEqual(
    Object.fromEntries(volumes.stamps.inventory().map(({ name, stamp }) => [name, stamp?.users])),
    {
      data: [{ ...owner, isPinned: true }],
      '/srv/db': [{ ...owner, isPinned: false }],
      'tmp-t2': [],
    },
  );
});

test('a task is rejected with missing, other or older data', async (t) => {
  const { volumes, assign, desire } = await setUp(t);
  await volumes.create({ name: 'data' });
  const id = volumes.stampOf('data')?.id ?? '';
  const needs = (name: string, id: string, generation = 1) => ({
    volumePlacement: { owner, volumes: [{ name, id, generation }] },
  });
  assert.match((await assign('t1', ['data'], needs('data', 'x')))?.err ?? '', /other data/);
  assert.match((await assign('t2', ['data'], needs('data', id, 2)))?.err ?? '', /older data/);
  assert.match((await assign('t3', ['/db'], needs('/db', 'x')))?.err ?? '', /release host-1\/\/db/);
  assert.equal(volumes.contents.has('/db'), false);
  await assign('t4', ['data'], { ...needs('data', id), desiredState: TaskState.READY });
  volumes.contents.delete('data');
  assert.match((await desire('t4', TaskState.RUNNING))?.err ?? '', /data is missing on host-1/);
});

test('a task that expects no data starts with a new volume where one is gone', async (t) => {
  const { volumes, assign } = await setUp(t);
  await volumes.create({ name: 'data', stack: 'shop' });
  const lost = volumes.stampOf('data')?.id;
  volumes.contents.delete('data');
  const volumePlacement = { owner, volumes: [{ name: 'data', isPinned: true }] };
  assert.equal((await assign('t1', ['data'], { volumePlacement }))?.state, TaskState.RUNNING);
  const { id = lost, origin, users } = volumes.stampOf('data') ?? {};
  assert.notEqual(id, lost);
  assert.deepEqual([origin?.stack, users], ['shop', [{ ...owner, isPinned: true }]]);
});

for (const [source, waits] of [
  ['data', true],
  ['/srv/db', true],
  ['/nfs', false],
] as const) {
  test(`a writer of ${source} ${waits ? 'waits' : 'does not wait'} for another service's unwanted one`, async (t) => {
    const { world, volumes, assign, desire } = await setUp(t);
    volumes.remoteBinds.add('/nfs');
    await assign('t1', [source]);
    let stop = () => {};
    world.drain = () =>
      new Promise((resolve) => {
        stop = resolve;
      });
    await desire('t1', TaskState.SHUTDOWN);
    await assign('t2', [source], { serviceId: 'pg', serviceAnnotations: { name: 'pg' } });
    await world.run(5_000);
    const status = world.engine.ofTask('t2')?.state.status;
    stop();
    assert.equal(status, waits ? 'created' : 'running');
    await world.reaches('t2', TaskState.RUNNING);
  });
}

test("an image's volumes are kept per slot, and reported before the start", async (t) => {
  const { world, volumes, assign, mounted } = await setUp(t);
  world.engine.images = { busybox: { local: true, volumes: ['/m0/', '/db', '/tmp'] } };
  const commits: (() => void)[] = [];
  const report = t.mock.method(
    world.dispatcher,
    'reportVolumes',
    () => new Promise<void>((resolve) => commits.push(resolve)),
  );
  const listed = [
    { name: 'kept', target: '/m0' },
    { name: 'undeclared', target: '/old' },
  ];
  await assign('t1', [''], {
    ...inStack,
    volumePlacement: { owner, volumes: listed, keepsImageVolumes: true },
  });
  const status = world.engine.ofTask('t1')?.state.status;
  report.mock.restore();
  for (const commit of commits) commit();
  assert.equal(status, 'created');
  await world.reaches('t1', TaskState.RUNNING);
  const name = slotVolumeName(owner, '/db');
  assert.deepEqual(mounted('t1'), ['kept', name, '']);
  assert.deepEqual(volumes.inspect(name).labels, { [STACK_LABEL]: 'app' });
  assert.deepEqual(
    [name, 'undeclared'].map((one) => volumes.stampOf(one)?.target),
    ['/db', '/old'],
  );
});

test("an upgrade keeps a running stack task's anonymous volume for its successor", async (t) => {
  const { world, volumes, assign, desire, mounted } = await setUp(t);
  await assign('t1', ['']);
  assert.deepEqual(mounted('t1'), ['']);
  volumes.contents.set(volumes.list()[0]?.name ?? '', ['row']);
  await world.db.putTask(task('t1', 'n1', { ...world.manager.task('t1'), ...inStack }));
  await world.restartAgent();
  const name = slotVolumeName(owner, '/m0');
  assert.equal(volumes.stampOf(name)?.target, '/m0');
  assert.deepEqual(world.engine.calls, []);
  await assign('overlapping', [''], inStack);
  assert.deepEqual(mounted('overlapping'), ['']);
  await desire('t1', TaskState.SHUTDOWN);
  await assign('t2', [''], inStack);
  assert.deepEqual(mounted('t2'), [name]);
  assert.deepEqual(volumes.contents.get(name), ['row']);
});

test('at the limit, the least recently used unpinned bind source loses its stamp', async (t) => {
  const { world, volumes } = await setUp(t);
  world.cutLine();
  const { max } = VOLUME_RECORD_LIMITS.binds;
  for (let i = 0; i <= max; i++) {
    const name = `/srv/${i}`;
    volumes.contents.set(name, []);
    await volumes.stamps.ensure(name);
    await volumes.stamps.use({ name, user: { ...owner, isPinned: i === 0 } });
  }
  assert.equal(volumes.stored.size, max);
  assert.equal(volumes.stored.has('/srv/1'), false);
});

test('a one-off job and a service never run the same command on the same data', async (t) => {
  const { world, assign } = await setUp(t);
  const start = (id: string, args: string[], isJob: boolean, source = 'data') => {
    const mounts = [{ type: Type.VOLUME, source, target: '/data' }];
    const container = { image: 'busybox', args, mounts };
    return assign(id, [], {
      spec: { runtime: { $case: 'container', container } },
      serviceAnnotations: { name: id },
      ...(isJob && { oneOff: {} }),
    });
  };
  const statusOf = (id: string) => world.engine.ofTask(id)?.state.status;
  await start('db', ['postgres'], false);
  const refused = await start('second', ['postgres', '-p', '5433'], true);
  assert.match(
    refused?.err ?? '',
    /second writer of volume data, beside db: use "swarmctl stack exec"/,
  );
  await start('client', ['psql'], true);
  await start('client2', ['psql'], true);
  await start('apart', ['postgres'], true, 'other');
  assert.deepEqual(['client', 'client2', 'apart'].map(statusOf), Array(3).fill('running'));

  world.engine.exit('db', 1);
  await start('between', ['postgres'], true);
  assert.match((await start('third', ['postgres'], true))?.err ?? '', /beside between/);
  const waiting = await start('next', ['postgres'], false);
  assert.match(waiting?.message ?? '', /waiting for container .*between.*is a one-off job/);
  assert.equal(waiting?.subject, world.engine.ofTask('between')?.id.slice(0, 12));
  assert.equal(statusOf('next'), 'created');
  world.engine.exit('between', 0);
  await world.run(1_000);
  assert.equal(statusOf('next'), 'running');
});

test('with many writers, a task waits neither for one that is stopping nor for its own command', async (t) => {
  const { world, assign, desire } = await setUp(t);
  const many = { volumePlacement: { volumes: [{ name: 'data', hasManyWriters: true }] } };
  const statusOf = (id: string) => world.engine.ofTask(id)?.state.status;
  await assign('old', ['data']);
  await assign('job', ['data'], { ...many, oneOff: {} });
  assert.equal(statusOf('job'), 'running');
  world.engine.exit('job', 0);
  const exited = deferred<void>();
  world.engine.slowStop = exited.promise;
  await desire('old', TaskState.SHUTDOWN);
  await assign('single', ['data']);
  await assign('shared', ['data'], many);
  assert.deepEqual(['old', 'single', 'shared'].map(statusOf), ['running', 'created', 'running']);
  exited.resolve();
});
