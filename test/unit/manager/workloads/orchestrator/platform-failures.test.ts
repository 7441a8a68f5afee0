import assert from 'node:assert/strict';
import { test } from 'node:test';
import { reapSlot } from '../../../../../manager/workloads/orchestrator/reap.ts';
import { Service, Task } from '../../../../../proto/gen/swarm/objects.ts';
import { TaskReason, TaskState } from '../../../../../proto/gen/swarm/types.ts';
import { ClusterSim } from './cluster-sim.ts';
import { replicated } from './specs.ts';

const PLATFORM = [
  TaskReason.HOST_REBOOTED,
  TaskReason.RUNTIME_FAILED,
  TaskReason.DISK_FULL,
  TaskReason.REGISTRY_UNREACHABLE,
  TaskReason.NETWORK_FAILED,
  TaskReason.DATA_UNAVAILABLE,
  TaskReason.MISPLACED,
];
const JOB = {
  $case: 'replicatedJob',
  replicatedJob: { totalCompletions: 1, maxConcurrent: 1 },
} as const;

function live(sim: ClusterSim): Task[] {
  return sim.tasks('s').filter(({ status }) => status?.state === TaskState.RUNNING);
}

async function failAndWait(sim: ClusterSim, reason: TaskReason): Promise<number> {
  await sim.fail(live(sim)[0] as Task, reason);
  await sim.run(10_000);
  return live(sim).length;
}

for (const [name, mode] of [
  ['service', {}],
  ['job', { mode: JOB }],
] as const) {
  test(`the platform's failures use no attempt of a ${name}, and do not hide its own`, async () => {
    const sim = await ClusterSim.start(['n1']);
    await sim.create('s', {
      ...replicated(1, {}, { restart: { condition: 1, maxAttempts: 1 } }),
      ...mode,
    });
    await sim.run(1_000);
    assert.equal(await failAndWait(sim, TaskReason.EXITED), 1);
    for (const reason of PLATFORM)
      assert.equal(await failAndWait(sim, reason), 1, TaskReason[reason]);
    assert.equal(sim.tasks('s').length, 5);
    assert.equal(await failAndWait(sim, TaskReason.EXITED), 0);
    await sim.stop();
  });
}

test('the restart condition "none" also applies after a reboot', async () => {
  const sim = await ClusterSim.start(['n1']);
  await sim.create('s', replicated(1, {}, { restart: { condition: 0 } }));
  await sim.run(1_000);
  assert.equal(await failAndWait(sim, TaskReason.HOST_REBOOTED), 0);
  await sim.stop();
});

test('a cron run keeps its own failures, and the last five of the platform', () => {
  const tasks = Array.from({ length: 9 }, (_, index) =>
    Task.fromPartial({
      id: `t${index}`,
      logicalTime: index + 1,
      jobIteration: { index: 1 },
      desiredState: TaskState.SHUTDOWN,
      status: {
        state: TaskState.FAILED,
        reason: index === 0 ? TaskReason.EXITED : TaskReason.REGISTRY_UNREACHABLE,
      },
    }),
  );
  const service = Service.fromPartial({ cronStatus: {} });
  const reaped = reapSlot({ service, cluster: undefined, tasks, node: () => undefined });
  assert.deepEqual(
    reaped.map(({ id }) => id),
    ['t1', 't2', 't3'],
  );
});
