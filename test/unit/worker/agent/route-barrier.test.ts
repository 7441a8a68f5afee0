import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseRoutes } from '../../../../common/edge/routes/parse.ts';
import { LOAD_TIMEOUT_MS } from '../../../../manager/nodes/dispatcher/routes/load-barrier.ts';
import { type Node, Service } from '../../../../proto/gen/swarm/objects.ts';
import { NodeDescription, NodeState, TaskState } from '../../../../proto/gen/swarm/types.ts';
import { node, task } from '../../manager/nodes/dispatcher/objects.ts';
import { AgentWorld } from './harness.ts';

const describedAs = (featureLevel: number) =>
  NodeDescription.fromPartial({ featureLevel, engine: { engineVersion: '0.4.0' } });

/** Services `web` and `other` have a route, and `plain` has none. Each has a task of its name. */
async function start() {
  const world = await AgentWorld.start();
  const { store } = world.manager;
  const route = (id: string, label: string) =>
    store.update((tx) => {
      const spec = { annotations: { name: id }, routing: { routes: parseRoutes(label) } };
      const old = tx.get('service', id);
      tx[old ? 'update' : 'create']('service', Service.fromPartial({ ...old, id, spec }));
    });
  const stop = (id: string) =>
    store.update((tx) =>
      tx.update('task', { ...world.manager.task(id), desiredState: TaskState.SHUTDOWN }),
    );
  const load = async () => {
    await world.run(200);
    world.loadRoutes?.();
    await world.run(200);
  };
  world.agent.describe(describedAs(4));
  await route('web', 'a.test:80');
  await route('other', 'b.test:80');
  const endpoint = { spec: { routed: { ports: [80] } } };
  const tasks = ['web', 'other', 'plain'].map((id) =>
    task(id, 'n1', { serviceId: id, ...(id !== 'plain' && { endpoint }) }),
  );
  await world.manager.put({ tasks });
  for (const { id } of tasks) await world.reaches(id, TaskState.RUNNING);
  await load();
  const runs = (id: string) => world.manager.task(id).status?.state === TaskState.RUNNING;
  return { world, store, route, stop, load, runs };
}

test('a task stops once the change to its routes is loaded, while other routes keep changing', async () => {
  const { world, route, stop, load, runs } = await start();
  await route('web', 'a.test:81');
  for (const id of ['web', 'other', 'plain']) await stop(id);
  await world.run(3_000);
  assert.deepEqual(['web', 'other', 'plain'].map(runs), [true, false, false]);
  const loadChange = world.loadRoutes;
  const waited = world.dispatcher.loadBarrier.untilLoaded('web');
  await route('other', 'c.test:80');
  await world.run(200);
  loadChange?.();
  await world.reaches('web', TaskState.SHUTDOWN, 500);
  assert.deepEqual(await waited, []);
  await load();
});

test('the tasks of a removed service wait too, and for a new leader', async () => {
  const { world, store, stop, runs } = await start();
  await store.update((tx) => tx.remove('service', 'web'));
  await stop('web');
  await world.run(1_000);
  await world.newLeader();
  await world.run(8_000);
  assert.ok(runs('web'));
  world.loadRoutes?.();
  await world.reaches('web', TaskState.SHUTDOWN, 500);
});

test('a node that hangs delays one change, and is named', async () => {
  const { world, route, stop, runs } = await start();
  await route('web', 'a.test:81');
  await stop('web');
  const waited = world.dispatcher.loadBarrier.untilLoaded('web');
  await world.run(LOAD_TIMEOUT_MS - 1_000);
  assert.ok(runs('web'));
  await world.reaches('web', TaskState.SHUTDOWN, 2_000);
  assert.deepEqual(await waited, ['n1']);
  await route('other', 'b.test:81');
  await stop('other');
  await world.reaches('other', TaskState.SHUTDOWN, 500);
});

const EXCUSED: Record<string, Partial<Node>> = {
  'runs an older release': { description: describedAs(3) },
  'has a proxy error': { proxyError: 'HAProxy is not installed' },
  'is down': node('n2', { description: describedAs(4), status: { state: NodeState.DOWN } }),
};

for (const [title, fields] of Object.entries(EXCUSED)) {
  test(`a second node is waited for until it ${title}`, async () => {
    const { world, store, route, stop, load, runs } = await start();
    await world.manager.put({ nodes: [node('n2', { description: describedAs(4) })] });
    await route('web', 'a.test:81');
    await stop('web');
    await load();
    assert.ok(runs('web'));
    const stored = world.manager.node('n2');
    await store.update((tx) => tx.update('node', { ...stored, ...fields, meta: stored.meta }));
    await world.reaches('web', TaskState.SHUTDOWN, 500);
  });
}
