import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { healthOf } from '../../../../../manager/model/health/convergence.ts';
import { type ListenStatus, TaskState, TaskStatus } from '../../../../../proto/gen/swarm/types.ts';
import { AlertWorld } from '../alerts/alert-world.ts';
import { World } from './world.ts';

const ENDPOINT = { ports: [{ publishedPort: 8080, targetPort: 80 }] };
const OPEN = { open: ['80/tcp'] };
const LOST = { closed: ['80/tcp'], lost: ['80/tcp'] };

/** `web`, with one running task for each report. */
async function running(
  t: TestContext,
  ...reports: (Partial<ListenStatus> | undefined)[]
): Promise<AlertWorld> {
  const world = await AlertWorld.start(t);
  const mode = { $case: 'replicated', replicated: { replicas: reports.length } } as const;
  await world.service('web', { spec: { mode, endpoint: ENDPOINT } });
  for (const [i, listening] of reports.entries()) {
    await world.task('web', {
      slot: i + 1,
      endpoint: { spec: ENDPOINT },
      status: { container: { listening } },
    });
  }
  return world;
}

async function verdict(world: World): Promise<unknown[]> {
  const { serving, findings } = await world.why('web');
  return [serving, ...findings.map(({ severity, kind }) => `${severity} ${kind}`)];
}

test('a wrong target port is named by why, the stack and an alert', async (t) => {
  const world = await running(t, { closed: ['80/tcp'], unpublished: ['81/tcp'] });
  assert.deepEqual(await verdict(world), [false, 'error not-listening']);
  for (const ref of ['web', 'web.1', 'a', undefined]) {
    const [finding] = (await world.why(ref)).findings;
    assert.match(finding!.summary, /not listening on 80\/tcp; listening on 81\/tcp/);
    assert.match(
      finding!.advice,
      /--publish-rm 80\/tcp --publish-add published=8080,target=81 web"/,
    );
  }
  assert.deepEqual(await world.after(170), []);
  assert.deepEqual(await world.after(20), ['firing not-serving web']);
  const options = { now: world.clock.now(), sinceIndex: 0 };
  const health = world.store.view((tx) => healthOf(tx, tx.get('service', 'webid')!, options));
  assert.deepEqual([health.state, health.warning], ['ready', 'not listening on 80/tcp']);
});

test('a closed port is an outage until it reopens', async (t) => {
  const world = await running(t, LOST);
  assert.deepEqual(await verdict(world), [false, 'error port-closed']);
  assert.deepEqual(await world.after(35), ['firing not-serving web']);
  const status = TaskStatus.fromPartial({
    state: TaskState.RUNNING,
    container: { listening: OPEN },
  });
  await world.patch('task', 'task1', { status });
  assert.deepEqual(await verdict(world), [true]);
  assert.equal((await world.after(35))[1], 'resolved not-serving web');
});

test('one closed replica, a spare port and an older agent are no outage', async (t) => {
  const world = await running(t, OPEN, LOST);
  assert.deepEqual(await verdict(world), [true, 'error port-closed']);
  assert.deepEqual(await world.after(600), ['firing below-replicas web']);
  const spare = await running(t, { ...OPEN, closed: ['443/tcp'] });
  assert.deepEqual(await verdict(spare), [true, 'warning not-listening']);
  assert.deepEqual(await spare.after(600), []);
  assert.deepEqual(await verdict(await running(t, undefined)), [true]);
});

test('a failing successor beside a task that answers is no outage', async (t) => {
  const world = await running(t, OPEN);
  const specVersion = { index: 2 };
  await world.failed('web', 'task: non-zero exit (1)', { specVersion });
  await world.task('web', { specVersion, status: { state: TaskState.READY } });
  assert.deepEqual(await verdict(world), [true, 'warning task-failed']);
  assert.deepEqual(await world.after(600), []);
});

test('a task behind a blocked overlay does not serve', async (t) => {
  const world = await running(t, OPEN);
  await world.after(5);
  await world.patch('node', 'a', { unreachablePeers: { ids: ['b'] } });
  assert.deepEqual(await verdict(world), [false, 'error overlay-unreachable']);
  assert.ok((await world.after(35)).includes('firing not-serving web'));
  await world.patch('node', 'a', { unreachablePeers: undefined });
  assert.ok((await world.after(45)).includes('resolved not-serving web'));
});

test('a task that fits no node names each lacking resource, with figures', async () => {
  const world = new World();
  await world.nodes(['a'], () => ({
    description: { resources: { nanoCpus: 2e9, memoryBytes: 2 ** 30 } },
  }));
  await world.service('web');
  await world.task('web', {
    nodeId: '',
    spec: { resources: { reservations: { nanoCpus: 3e9, memoryBytes: 2 ** 32 } } },
    status: { state: TaskState.PENDING, err: 'no suitable node' },
  });
  const [finding] = (await world.why('web')).findings;
  assert.match(
    finding!.summary,
    /not enough CPU.*not enough memory: a task reserves 4 GiB, with at most 1 GiB free/,
  );
  assert.match(finding!.advice, /update --reserve-cpu 1 --reserve-memory 512M web"/);
});

test('a timeout of the wait for any port is a warning, without an alert', async (t) => {
  for (const [loopback, text] of [
    [['8000/tcp'], /listening only on loopback \(8000\/tcp\)/],
    [[], /not listening on any TCP port/],
  ] as const) {
    const world = await AlertWorld.start(t);
    await world.service('web');
    await world.task('web', {
      slot: 1,
      status: { container: { anyPort: { loopback: [...loopback] } } },
    });
    assert.deepEqual(await verdict(world), [true, 'warning not-listening']);
    assert.match((await world.why('web')).findings[0]!.summary, text);
    assert.deepEqual(await world.after(600), []);
  }
});

test('a port on only some networks is a warning, and no outage', async (t) => {
  const world = await running(t, OPEN);
  const partialPort = {
    port: '80/tcp',
    address: '10.0.0.5',
    closedNetworks: ['back'],
    isIngressAddress: true,
  };
  const status = TaskStatus.fromPartial({
    state: TaskState.RUNNING,
    container: { listening: OPEN, partialPort },
  });
  await world.patch('task', 'task1', { status });
  assert.deepEqual(await verdict(world), [true, 'warning partly-listening']);
  const [finding] = (await world.why('web')).findings;
  assert.match(finding!.summary, /not reachable on 80\/tcp from network back$/);
  assert.match(finding!.advice, /a restart is enough/);
  assert.deepEqual(await world.after(600), []);
});
