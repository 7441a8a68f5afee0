import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { STACK_LABEL } from '../../../../../common/api/stacks/stack.ts';
import { reasonOf, subjectOf } from '../../../../../manager/model/tasks/reason.ts';
import { isRunnable } from '../../../../../manager/model/tasks/tasks.ts';
import {
  DEPENDENCY_WAIT_MS,
  UNPLACED_DEPENDENCY_WAIT_MS,
} from '../../../../../manager/model/thresholds.ts';
import type { Service, Task } from '../../../../../proto/gen/swarm/objects.ts';
import {
  StackEntry_Action as Action,
  StackDependency_Condition as Condition,
  Stack,
  StackPart,
} from '../../../../../proto/gen/swarm/stacks.ts';
import {
  NodeState,
  TaskReason,
  TaskState,
  TaskStatus,
} from '../../../../../proto/gen/swarm/types.ts';
import { ClusterSim } from './cluster-sim.ts';
import { replicated } from './specs.ts';

const DB_START_MS = 12_000;

interface Options {
  readonly nodes?: readonly string[];
  readonly db?: object;
  readonly isGlobal?: boolean;
  readonly isCycle?: boolean;
}

/** `app` depends on `db`, and both run. Restarts have no delay. */
async function deployed(
  t: TestContext,
  { nodes = ['n1'], db, isGlobal, isCycle }: Options = {},
): Promise<ClusterSim> {
  const sim = await ClusterSim.start(nodes);
  t.after(() => sim.stop());
  const specOf = (key: string, restart?: object) => ({
    ...replicated(
      1,
      {},
      {
        runtime: { $case: 'container', container: { image: key } },
        restart: { condition: 2, delay: { seconds: 0 }, ...restart },
      },
    ),
    ...(isGlobal && { mode: { $case: 'global' as const, global: {} } }),
    annotations: { name: `shop_${key}`, labels: { [STACK_LABEL]: 'shop' } },
  });
  const entryOf = (key: string, on: readonly string[]) => ({
    action: Action.WRITE,
    service: {
      key,
      spec: specOf(key),
      dependsOn: on.map((other) => ({ key: other, condition: Condition.HEALTHY })),
    },
  });
  await sim.store.update((tx) => {
    const entries = [entryOf('db', isCycle ? ['app'] : []), entryOf('app', ['db'])];
    tx.create(
      'stackPart',
      StackPart.fromPartial({ id: 'r/0', stack: 'shop', content: { entries } }),
    );
    const spec = { annotations: { name: 'shop' } };
    tx.create('stack', Stack.fromPartial({ id: 'shop', spec, revisions: [{ id: 'r', parts: 1 }] }));
  });
  sim.behaviours['db'] = { start: { state: TaskState.RUNNING, afterMs: DB_START_MS } };
  await sim.create('db', specOf('db', db));
  await sim.create('app', specOf('app'));
  await sim.run(60_000);
  return sim;
}

const current = (sim: ClusterSim, id: string) => sim.tasks(id).find(isRunnable) as Task;
const runs = (sim: ClusterSim, id: string) => sim.running(id).length > 0;
const lose = (sim: ClusterSim, id: string) => sim.fail(current(sim, id), TaskReason.HOST_REBOOTED);

async function assertOrder(sim: ClusterSim): Promise<void> {
  await sim.run(DB_START_MS / 2);
  const waiting = current(sim, 'app');
  assert.deepEqual(
    [reasonOf(waiting), subjectOf(waiting)],
    [TaskReason.AWAITING_DEPENDENCY, 'shop_db'],
  );
  await sim.until(() => runs(sim, 'db'));
  assert.ok(!runs(sim, 'app'));
  await sim.until(() => runs(sim, 'app'), 1_000);
}

test('after a power cut, a service starts after its dependency, whichever loss is reported first', async (t) => {
  for (const [first, second] of [
    ['app', 'db'],
    ['db', 'app'],
  ] as const) {
    const sim = await deployed(t);
    await lose(sim, first);
    await sim.run(2_000);
    await lose(sim, second);
    await assertOrder(sim);
  }
});

for (const isGlobal of [false, true]) {
  test(`the wait begins when the node of a ${isGlobal ? 'global' : 'replicated'} service returns`, async (t) => {
    const sim = await deployed(t, { isGlobal });
    await sim.setNode('n1', NodeState.DOWN);
    await sim.run(2 * DEPENDENCY_WAIT_MS);
    await sim.setNode('n1', NodeState.READY);
    sim.replay();
    await assertOrder(sim);
  });
}

test('a dependency on a node that has not reported yet is awaited, also by a new leader', async (t) => {
  const sim = await deployed(t, { nodes: ['n1', 'n2'] });
  const { nodeId } = current(sim, 'db');
  await sim.setNode(nodeId, NodeState.UNKNOWN);
  await lose(sim, 'app');
  await sim.run(3_000);
  await sim.newLeader();
  await sim.store.update((tx) => {
    const node = tx.get('node', nodeId);
    const status = {
      state: NodeState.READY,
      message: '',
      addr: '',
      since: new Date(sim.clock.now()),
    };
    if (node) tx.update('node', { ...node, status });
  });
  await sim.run(1_000);
  await lose(sim, 'db');
  await assertOrder(sim);
});

test('the wait ends at its timeout', async (t) => {
  const sim = await deployed(t);
  sim.behaviours['db'] = { start: { state: TaskState.RUNNING, afterMs: 10 * DEPENDENCY_WAIT_MS } };
  await lose(sim, 'db');
  await lose(sim, 'app');
  await sim.run(DEPENDENCY_WAIT_MS - 1_000);
  assert.ok(!runs(sim, 'app'));
  await sim.until(() => runs(sim, 'app'), 2_000);
});

test('a dependency without a node is awaited briefly, and not after a crash', async (t) => {
  const sim = await deployed(t);
  const unplaced = {
    ...current(sim, 'db'),
    nodeId: '',
    status: TaskStatus.fromPartial({ state: TaskState.PENDING, err: 'no suitable node' }),
  };
  sim.unplaceable.add(unplaced.id);
  await sim.store.update((tx) => tx.update('task', unplaced));
  await sim.fail(current(sim, 'app'), TaskReason.EXITED);
  await sim.until(() => runs(sim, 'app'), 1_000);
  await lose(sim, 'app');
  await sim.run(UNPLACED_DEPENDENCY_WAIT_MS - 1_000);
  assert.ok(!runs(sim, 'app'));
  await sim.until(() => runs(sim, 'app'), 2_000);
});

const NO_WAIT: Readonly<
  Record<string, Options & { readonly apply: (sim: ClusterSim) => Promise<unknown> }>
> = {
  runs: { apply: async () => {} },
  'is removed': { apply: (sim) => sim.remove('db') },
  'is stopped': {
    apply: (sim) =>
      sim.store.update((tx) =>
        tx.update('service', { ...sim.service('db'), stopped: {} as Service['stopped'] }),
      ),
  },
  'has failed for good': { db: { condition: 0 }, apply: (sim) => lose(sim, 'db') },
  'is in a crash loop': {
    async apply(sim) {
      for (let count = 0; count < 3; count++) {
        await sim.fail(current(sim, 'db'), TaskReason.EXITED);
        await sim.run(1_000);
      }
    },
  },
  'depends on it in turn': { isCycle: true, apply: (sim) => lose(sim, 'db') },
};

for (const [name, { apply, ...options }] of Object.entries(NO_WAIT)) {
  test(`a task does not wait for a dependency that ${name}`, async (t) => {
    const sim = await deployed(t, options);
    await apply(sim);
    await sim.fail(current(sim, 'app'), TaskReason.EXITED);
    await sim.until(() => runs(sim, 'app'), 1_000);
    assert.equal(sim.running('app').length, 1);
  });
}
