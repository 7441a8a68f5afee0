import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import type { Listener } from '../../../../netdriver/index.ts';
import type { ListenWait } from '../../../../proto/gen/swarm/objects.ts';
import {
  type AnyPortStatus,
  type ListenStatus,
  type PortConfig,
  PortConfig_Protocol as Protocol,
  TaskState,
} from '../../../../proto/gen/swarm/types.ts';
import { task } from '../../manager/nodes/dispatcher/objects.ts';
import { AgentWorld } from './harness.ts';

const WAIT = { ports: ['80/tcp'], timeoutMs: 150_000 };
const tcp = (port: number, address = '::'): Listener => ({ protocol: 'tcp', address, port });
const udp = (port: number): Listener => ({ protocol: 'udp', address: '0.0.0.0', port });
const reported = (world: AgentWorld): ListenStatus | undefined =>
  world.manager.task('t').status?.container?.listening;

async function started(
  t: TestContext,
  sockets: Listener[],
  listenWait?: Partial<ListenWait>,
  ports: Partial<PortConfig>[] = [{ targetPort: 80 }],
): Promise<AgentWorld> {
  const world = await AgentWorld.start();
  t.after(() => world.agent.stop({ leave: false }));
  world.sockets = sockets;
  await world.manager.put({
    tasks: [task('t', 'n1', { endpoint: { spec: { ports } }, listenWait })],
  });
  await world.run(1_000);
  return world;
}

test('a successor that listens elsewhere says so, gets no connections, and fails at the deadline', async (t) => {
  const world = await started(
    t,
    [tcp(81), tcp(80, '127.0.0.1'), tcp(80, '::1'), udp(40_000)],
    WAIT,
  );
  const found = 'listening on 81/tcp, 80/tcp (loopback only)';
  await world.run(145_000);
  const { state, message } = world.manager.task('t').status!;
  assert.deepEqual([state, world.isBackup], [TaskState.STARTING, true]);
  assert.equal(message, `waiting for a listener on 80/tcp (timeout 2m30s); ${found}`);
  await world.reaches('t', TaskState.FAILED);
  assert.equal(
    world.manager.task('t').status?.err,
    `not listening on 80/tcp after 2m30s; ${found}`,
  );
  assert.equal(world.engine.ofTask('t')?.state.status, 'exited');
  const reads = world.socketReads;
  await world.run(60_000);
  assert.equal(world.socketReads, reads);
});

test('a successor that needs 90 s runs then, also if the daemon restarts meanwhile', async (t) => {
  const world = await started(t, [], WAIT);
  await world.restartAgent();
  await world.run(90_000);
  assert.equal(world.manager.task('t').status?.state, TaskState.STARTING);
  world.sockets = [tcp(80)];
  await world.reaches('t', TaskState.RUNNING, 1_500);
  assert.deepEqual([reported(world)?.open, world.isBackup], [['80/tcp'], false]);
});

test('a port that closes is reported within 10 s, remembered across a restart, and may reopen', async (t) => {
  const world = await started(t, [tcp(80)]);
  const { appliedAt } = world.manager.task('t').status!;
  world.sockets = [];
  await world.run(10_500);
  assert.deepEqual([reported(world)?.lost, world.isBackup], [['80/tcp'], true]);
  await world.restartAgent();
  await world.run(5_000);
  assert.deepEqual(reported(world)?.lost, ['80/tcp']);
  world.sockets = [tcp(80)];
  await world.run(1_500);
  assert.deepEqual([reported(world)?.closed, world.isBackup], [[], false]);
  assert.deepEqual(world.manager.task('t').status?.appliedAt, appliedAt);
});

test('ephemeral UDP sockets cause no write, and other changing ports only a few', async (t) => {
  const world = await started(t, [], undefined, [{ targetPort: 53, protocol: Protocol.UDP }]);
  const versionsWith = async (firstPort: number): Promise<number> => {
    const versions = new Set<number | undefined>();
    for (let i = 0; i < 20; i++) {
      world.sockets = [udp(firstPort + i)];
      await world.run(2_000);
      versions.add(world.manager.task('t').meta?.version?.index);
    }
    return versions.size;
  };
  assert.deepEqual([await versionsWith(40_000), await versionsWith(2_000)], [1, 5]);
});

test('sockets are read every 10 s, and never without a published port or for a range', async (t) => {
  const range = Array.from({ length: 5 }, (_, i) => ({ targetPort: 80 + i }));
  const reads: number[] = [];
  for (const ports of [[], range, range.slice(0, 1)]) {
    const world = await started(t, [tcp(80)], undefined, ports);
    world.socketReads = 0;
    await world.run(60_000);
    reads.push(world.socketReads);
  }
  assert.deepEqual(reads, [0, 0, 6]);
});

test('a timeout that is raised applies to the wait under way', async (t) => {
  const world = await started(t, [], WAIT);
  const waiting = world.manager.task('t');
  await world.manager.store.update((tx) =>
    tx.update('task', { ...waiting, listenWait: { ...waiting.listenWait!, timeoutMs: 600_000 } }),
  );
  await world.run(200_000);
  assert.match(world.manager.task('t').status?.message ?? '', /timeout 10m/);
});

const ANY_PORT = { listenWait: { ports: [], timeoutMs: 10_000 } };
const anyPortOf = (world: AgentWorld): AnyPortStatus | undefined =>
  world.manager.task('t').status?.container?.anyPort;

async function startedInStack(
  t: TestContext,
  init: Parameters<typeof task>[2] = {},
): Promise<AgentWorld> {
  const world = await AgentWorld.start();
  t.after(() => world.agent.stop({ leave: false }));
  world.sockets = [tcp(8000, '127.0.0.1'), udp(53)];
  world.engine.startedAt = world.manager.clock.now();
  const serviceAnnotations = { labels: { [STACK_LABEL]: 'shop' } };
  await world.manager.put({ tasks: [task('t', 'n1', { serviceAnnotations, ...init })] });
  await world.run(4_000);
  return world;
}

async function assertStoppedPolling(world: AgentWorld): Promise<void> {
  const reads = world.socketReads;
  await world.run(60_000);
  assert.equal(world.socketReads, reads);
}

test("a stack's task reports its first listener on any port, and polling is bounded", async (t) => {
  const world = await startedInStack(t);
  assert.deepEqual(
    [world.manager.task('t').status?.state, anyPortOf(world)],
    [TaskState.RUNNING, undefined],
  );
  world.sockets = [tcp(8000)];
  await world.run(2_000);
  assert.ok(anyPortOf(world)!.startupMs >= 3_000);
  await assertStoppedPolling(world);

  const worker = await startedInStack(t);
  await worker.run(310_000);
  await assertStoppedPolling(worker);
  assert.ok(worker.socketReads < 60);
  assert.equal(anyPortOf(worker), undefined);
});

test('a successor is an admitted backup until it listens on any port', async (t) => {
  const world = await startedInStack(t, ANY_PORT);
  assert.ok(world.engine.calls.some((call) => call.startsWith('admit')));
  await world.restartAgent();
  await world.run(1_000);
  assert.deepEqual(
    [world.manager.task('t').status?.state, world.isBackup],
    [TaskState.STARTING, true],
  );
  world.sockets = [tcp(9000)];
  await world.reaches('t', TaskState.RUNNING, 1_500);
  assert.deepEqual([anyPortOf(world)?.hasListened, world.isBackup], [true, false]);
  await assertStoppedPolling(world);
});

test('a task runs when the wait for any port times out, and reports loopback until it listens', async (t) => {
  const world = await startedInStack(t, ANY_PORT);
  await world.reaches('t', TaskState.RUNNING, 7_500);
  await world.restartAgent();
  await world.run(400_000);
  assert.deepEqual([anyPortOf(world)?.loopback, world.isBackup], [['8000/tcp'], false]);
  world.sockets = [tcp(8000)];
  await world.run(10_500);
  assert.equal(anyPortOf(world)?.hasListened, true);
});

test('plain services and jobs are not polled for any port', async (t) => {
  for (const init of [{ serviceAnnotations: {} }, { jobIteration: { index: 1 } }])
    assert.equal((await startedInStack(t, init)).socketReads, 0);
});
