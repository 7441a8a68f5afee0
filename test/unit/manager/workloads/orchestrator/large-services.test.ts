import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CLUSTER_LIMITS } from '../../../../../common/limits/cluster.ts';
import { silentLogger } from '../../../../../common/log/logger.ts';
import type { ReadTx } from '../../../../../manager/store/types.ts';
import { Orchestrator } from '../../../../../manager/workloads/orchestrator/orchestrator.ts';
import { reapSlot } from '../../../../../manager/workloads/orchestrator/reap.ts';
import { SlotQuota } from '../../../../../manager/workloads/orchestrator/slot-quota.ts';
import { Service, Task } from '../../../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../../../proto/gen/swarm/specs.ts';
import { NodeState, TaskState } from '../../../../../proto/gen/swarm/types.ts';
import { localStore } from '../../../../support/local-store.ts';
import { runnerOf } from '../../../../support/run-controller.ts';
import { seededRandom } from '../../../../support/seeded-random.ts';
import { VirtualClock } from '../../../../support/virtual-clock.ts';
import { ClusterSim } from './cluster-sim.ts';
import { replicated } from './specs.ts';

const scaledTo = (replicas: number) => (spec: ServiceSpec) => ({
  ...spec,
  mode: { $case: 'replicated' as const, replicated: { replicas } },
});

test('a service stored over the limit keeps and restarts its tasks, and gets no more', async () => {
  const sim = await ClusterSim.start(['a', 'b']);
  await sim.create('web', replicated(2));
  await sim.until(() => sim.running('web').length === 2);
  const ids = () => sim.tasks('web').map(({ id }) => id);
  const before = ids();
  await sim.updateService('web', scaledTo(CLUSTER_LIMITS.replicas.max + 1));
  await sim.newLeader();
  await sim.run(60_000);
  assert.deepEqual(ids(), before);
  assert.equal(sim.running('web').length, 2);

  await sim.setNode('a', NodeState.DOWN);
  await sim.until(() => sim.running('web').filter(({ nodeId }) => nodeId === 'b').length === 2);
  await sim.updateService('web', scaledTo(3));
  await sim.until(() => sim.running('web').length === 3);
  await sim.stop();
});

const job = {
  $case: 'replicatedJob' as const,
  replicatedJob: { maxConcurrent: 2000, totalCompletions: 2000 },
};

for (const spec of [replicated(2_000), replicated(0, { mode: job })]) {
  test(`the tasks of a large ${spec.mode?.$case} service are planned in slices`, async () => {
    const virtual = new VirtualClock();
    const { store } = localStore(virtual);
    const seeded = seededRandom(1);
    // Each new task draws its id, which here takes 0.1 ms.
    const planned = { total: 0, inSlice: 0, mostInSlice: 0 };
    const bytes = (length: number) => {
      planned.total++;
      planned.mostInSlice = Math.max(planned.mostInSlice, ++planned.inSlice);
      return seeded.bytes(length);
    };
    const orchestrator = runnerOf(Orchestrator, {
      store,
      logger: silentLogger,
      random: { ...seeded, bytes },
      clock: {
        now: () => virtual.now(),
        monotonic: () => planned.total / 10,
        setTimer: (ms, fn) => virtual.setTimer(ms, fn),
      },
      yieldTurn: async () => {
        planned.inSlice = 0;
      },
    });
    await store.update((tx) => tx.create('service', Service.fromPartial({ id: 'web', spec })));
    await orchestrator.start();
    await virtual.until(() => store.view((tx) => tx.count('task')) === 2_000, 60_000, 50);
    await orchestrator.stop();
    assert.ok(planned.total >= 2_000 && planned.mostInSlice <= 200, JSON.stringify(planned));
  });
}

test('services share the space that is left in the store', () => {
  const tx = { get: () => undefined, count: () => CLUSTER_LIMITS.storedTasks.max - 10 };
  const store = { view: <T>(read: (tx: ReadTx) => T) => read(tx as unknown as ReadTx) };
  const quota = new SlotQuota({ store, logger: silentLogger });
  assert.deepEqual([quota.claim('a', 7), quota.claim('b', 7), quota.claim('c', 7)], [7, 3, 0]);
  quota.release('a');
  assert.equal(quota.claim('c', 7), 7);
});

test('a full store keeps no task history', () => {
  const task = (id: string, state: TaskState, desiredState: TaskState) =>
    Task.fromPartial({ id, desiredState, status: { state } });
  const failed = task('a', TaskState.FAILED, TaskState.SHUTDOWN);
  const slot = {
    service: Service.fromPartial({ spec: replicated(1) }),
    cluster: undefined,
    tasks: [failed, task('b', TaskState.RUNNING, TaskState.RUNNING)],
    node: () => undefined,
  };
  assert.deepEqual(reapSlot(slot), []);
  assert.deepEqual(reapSlot({ ...slot, isStoreFull: true }), [failed]);
});
