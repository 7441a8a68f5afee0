import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CRON_LABELS } from '../../../../../common/formats/cron/labels.ts';
import { requiredLevel } from '../../../../../manager/model/nodes/cluster-level.ts';
import { Task } from '../../../../../proto/gen/swarm/objects.ts';
import { NodeRole, NodeState, TaskState } from '../../../../../proto/gen/swarm/types.ts';
import { addNode } from '../../control-fixture.ts';
import { limitsBench, replicas, type SpecInit } from './fixture.ts';

const cpus = (count: number): SpecInit => ({
  task: { resources: { limits: { nanoCpus: count * 1e9 } } },
});

test('create, scale and rollback stay within the limit, and a refusal shows it with the use', async () => {
  const { create, limit, rollBack, store, update } = await limitsBench();
  await limit('a', { replicas: 4 });
  assert.equal(store.view(requiredLevel), 3);
  await create('a_web', replicas(3));
  await create('b_web', replicas(9));
  const refusal = {
    code: 'SWM_PERMISSION_DENIED',
    message:
      'stack a is limited to 4 replicas and uses 3 replicas: this change needs 5 replicas in total',
  };
  await assert.rejects(create('a_db', replicas(2)), refusal);
  await assert.rejects(update('a_web', replicas(5)), refusal);
  await update('a_web', replicas(1));
  await create('a_db', replicas(2));
  await assert.rejects(rollBack('a_web'), refusal);
});

test('concurrent requests do not share the headroom', async () => {
  const { create, limit, store } = await limitsBench();
  await limit('a', { replicas: 3 });
  await Promise.allSettled([1, 2, 3, 4, 5, 6].map((n) => create(`a_s${n}`)));
  assert.equal(
    store.view((tx) => tx.count('service')),
    3,
  );
});

test('over a lowered limit, only growth is refused', async () => {
  const { create, limit, update } = await limitsBench();
  await create('a_web', replicas(5));
  await limit('a', { replicas: 1, memoryBytes: 2 ** 30 });
  await update('a_web', { ...replicas(5), task: { forceUpdate: 1 } });
  await update('a_web', replicas(3));
  await assert.rejects(update('a_web', replicas(4)), /limited to 1 replica and uses 3/);
});

test('CPU and memory limits require limits of services, and count larger reservations', async () => {
  const { create, limit, update } = await limitsBench();
  await limit('a', { nanoCpus: 2e9 });
  await assert.rejects(create('a_web'), /a CPU limit is required for a_web/);
  await create('a_web', { ...replicas(3), ...cpus(0.5) });
  await assert.rejects(update('a_web', replicas(3)), /a CPU limit is required/);
  await assert.rejects(create('a_db', cpus(1)), /2 CPUs and uses 1.5 CPUs: .* 2.5 CPUs/);
  await limit('b', { memoryBytes: 2 ** 30 });
  const resources = { limits: { memoryBytes: 2 ** 29 }, reservations: { memoryBytes: 2 ** 31 } };
  await assert.rejects(create('b_db', { task: { resources } }), /1GiB of memory .* needs 2GiB/);
});

test('global services count their nodes, and jobs the tasks that can run at once', async () => {
  const bench = await limitsBench();
  const { create, limit } = bench;
  for (const id of ['n1', 'n2']) await addNode(bench, id, NodeRole.WORKER);
  await addNode(bench, 'n3', NodeRole.WORKER, NodeState.DOWN);
  await limit('a', { replicas: 0 });
  const job: SpecInit = {
    mode: { $case: 'replicatedJob', replicatedJob: { maxConcurrent: 2, totalCompletions: 7 } },
  };
  const labels = { [CRON_LABELS.schedule]: '* * * * *', [CRON_LABELS.overlap]: 'allow' };
  const cases: [SpecInit, number][] = [
    [{ mode: { $case: 'global', global: {} } }, 3],
    [
      {
        mode: { $case: 'globalJob', globalJob: {} },
        task: { placement: { constraints: ['node.id!=n1'] } },
      },
      2,
    ],
    [job, 2],
    [{ ...job, annotations: { labels } }, 20],
  ];
  for (const [init, count] of cases)
    await assert.rejects(create('a_x', init), new RegExp(`needs ${count} replicas`));
});

test('a task that an update has not replaced keeps its share', async () => {
  const { create, limit, rollBack, store, update } = await limitsBench();
  await limit('a', { nanoCpus: 4e9 });
  const { id, spec } = (await create('a_web', cpus(4))).service;
  const state = TaskState.RUNNING;
  const task = Task.fromPartial({
    id: 't',
    serviceId: id,
    nodeId: 'n',
    spec: spec?.task,
    desiredState: state,
    status: { state },
  });
  await store.update((tx) => tx.create('task', task));
  await update('a_web', cpus(1));
  await assert.rejects(create('a_db', cpus(1)), /uses 4 CPUs/);
  await rollBack('a_web');
});
