import assert from 'node:assert/strict';
import { test } from 'node:test';
import { groupBy } from '../../../../../common/base/group-by.ts';
import type { Store } from '../../../../../manager/store/types.ts';
import { planRebalance } from '../../../../../manager/workloads/orchestrator/rebalance.ts';
import { Node, Service, Task } from '../../../../../proto/gen/swarm/objects.ts';
import { NodeState, TaskState } from '../../../../../proto/gen/swarm/types.ts';
import fc from '../../../../support/fast-check.ts';
import { localStore } from '../../../../support/local-store.ts';
import { VirtualClock } from '../../../../support/virtual-clock.ts';
import { replicated } from './specs.ts';
import { finish } from './steps.ts';

const BY_ZONE = [
  { preference: { $case: 'spread', spread: { spreadDescriptor: 'node.labels.zone' } } },
] as const;
const WITH_DATA = { image: 'db', mounts: [{ type: 1, source: 'data', target: '/data' }] };

const clusters = fc.record({
  nodes: fc.array(fc.record({ zone: fc.nat(2), isPaused: fc.nat(5).map((n) => n === 0) }), {
    minLength: 2,
    maxLength: 7,
  }),
  services: fc.array(
    fc.record({
      homes: fc.array(fc.nat(3), { minLength: 1, maxLength: 10 }),
      byZone: fc.boolean(),
      maxReplicas: fc.nat(3),
      hasData: fc.nat(5).map((n) => n === 0),
    }),
    { minLength: 1, maxLength: 4 },
  ),
});
type Cluster = typeof clusters extends fc.Arbitrary<infer T> ? T : never;

async function storeOf({ nodes, services }: Cluster): Promise<Store> {
  const { store } = localStore(new VirtualClock());
  await store.update((tx) => {
    for (const [i, { zone, isPaused }] of nodes.entries()) {
      const spec = { annotations: { labels: { zone: `${zone}` } }, availability: isPaused ? 1 : 0 };
      tx.create('node', Node.fromPartial({ id: `${i}`, spec, status: { state: NodeState.READY } }));
    }
    for (const [i, { homes, byZone, maxReplicas, hasData }] of services.entries()) {
      const placement = { maxReplicas, preferences: byZone ? [...BY_ZONE] : [] };
      const data = hasData
        ? { runtime: { $case: 'container' as const, container: WITH_DATA } }
        : {};
      const spec = replicated(
        homes.length,
        { annotations: { name: `s${i}` } },
        { placement, ...data },
      );
      const service = Service.fromPartial({ id: `${i}`, spec, specVersion: { index: 0 } });
      tx.create('service', service);
      for (const [slot, home] of homes.entries()) {
        const task = Task.fromPartial({
          id: `${i}.${slot}`,
          serviceId: service.id,
          slot: slot + 1,
          nodeId: `${home % nodes.length}`,
          spec: service.spec?.task,
          specVersion: service.specVersion,
          desiredState: TaskState.RUNNING,
          status: { state: TaskState.RUNNING },
        });
        tx.create('task', task);
      }
    }
  });
  return store;
}

function plan(store: Store, maxMoves = Infinity) {
  const services = store.view((tx) => [...tx.all('service')]);
  const init = { services, maxMoves, excludedNodeIds: new Set<string>() };
  return finish(planRebalance((read) => store.view(read), init)).value.moves;
}

function squares(tasks: readonly Task[], branchOf: (task: Task) => unknown): number {
  return [...groupBy(tasks, branchOf).values()].reduce((sum, { length }) => sum + length ** 2, 0);
}

/** Of each service by zone and then by node, and last of all tasks by node; as numbers that compare so. */
function imbalances(store: Store, { nodes, services }: Cluster): number[] {
  const all = store.view((tx) => [...tx.all('task')]);
  const ofServices = services.map(({ byZone }, i) => {
    const tasks = all.filter(({ serviceId }) => serviceId === `${i}`);
    const zones = byZone ? squares(tasks, ({ nodeId }) => nodes[Number(nodeId)]?.zone) : 0;
    return zones * 1e8 + squares(tasks, ({ nodeId }) => nodeId) * 1e4;
  });
  return [...ofServices, squares(all, ({ nodeId }) => nodeId)];
}

const sum = (values: readonly number[]) => values.reduce((a, b) => a + b, 0);

test('a plan lowers the imbalance, respects placement, and leaves nothing to move', async () => {
  const property = fc.asyncProperty(clusters, async (cluster) => {
    const store = await storeOf(cluster);
    const before = imbalances(store, cluster);
    assert.ok(plan(store, 2).length <= 2, 'maxMoves bounds the plan');
    const moves = plan(store);
    await store.batch(moves, (tx, { taskId, toNodeId }) =>
      tx.update('task', { ...(tx.get('task', taskId) as Task), nodeId: toNodeId }),
    );
    for (const { serviceId, fromNodeId, toNodeId } of moves) {
      const { hasData, maxReplicas = 0 } = cluster.services[Number(serviceId)] ?? {};
      assert.equal(hasData, false);
      for (const id of [fromNodeId, toNodeId])
        assert.equal(cluster.nodes[Number(id)]?.isPaused, false);
      const there = store.view((tx) => tx.find('task', { nodeId: toNodeId }));
      const replicas = there.filter((task) => task.serviceId === serviceId).length;
      assert.ok(maxReplicas === 0 || replicas <= maxReplicas, 'max replicas per node holds');
    }
    const after = imbalances(store, cluster);
    assert.ok(moves.length === 0 || sum(after) < sum(before), 'the imbalance falls');
    for (const i of cluster.services.keys()) {
      assert.ok((after[i] ?? 0) <= (before[i] ?? 0), 'no service is spread worse');
    }
    assert.deepEqual(plan(store), []);
  });
  await fc.assert(property, { seed: 28, numRuns: 300 });
});

test('without restrictions, the replicas of two nodes differ by at most one', async () => {
  const property = fc.asyncProperty(clusters, async ({ nodes, services }) => {
    const store = await storeOf({
      nodes: nodes.map((node) => ({ ...node, isPaused: false })),
      services: services.map(({ homes }) => ({
        homes,
        byZone: false,
        maxReplicas: 0,
        hasData: false,
      })),
    });
    const targets = new Map(plan(store).map(({ taskId, toNodeId }) => [taskId, toNodeId]));
    for (const i of services.keys()) {
      const tasks = store.view((tx) => tx.find('task', { serviceId: `${i}` }));
      const homes = tasks.map(({ id, nodeId }) => targets.get(id) ?? nodeId);
      const counts = nodes.map((_, id) => homes.filter((home) => home === `${id}`).length);
      assert.ok(Math.max(...counts) - Math.min(...counts) <= 1, `${counts}`);
    }
  });
  await fc.assert(property, { seed: 28, numRuns: 100 });
});
