import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { reapSlot } from '../../../../../manager/workloads/orchestrator/reap.ts';
import { Cluster, Service, Task } from '../../../../../proto/gen/swarm/objects.ts';
import {
  NodeSpec_Availability as Availability,
  RestartPolicy_RestartCondition as Condition,
} from '../../../../../proto/gen/swarm/specs.ts';
import { NodeState, TaskState } from '../../../../../proto/gen/swarm/types.ts';
import { ClusterSim } from './cluster-sim.ts';
import { global, replicated } from './specs.ts';

const { NONE, ON_FAILURE, ANY } = Condition;
const { COMPLETE, FAILED, RUNNING, SHUTDOWN } = TaskState;

const modes = {
  replicated: replicated(1).mode,
  global: global().mode,
  'replicated job': {
    $case: 'replicatedJob' as const,
    replicatedJob: { totalCompletions: 1, maxConcurrent: 1 },
  },
  'global job': { $case: 'globalJob' as const, globalJob: {} },
};

const policies = [
  { condition: NONE, maxAttempts: 0, end: COMPLETE, starts: 1 },
  { condition: NONE, maxAttempts: 0, end: FAILED, starts: 1 },
  { condition: ON_FAILURE, maxAttempts: 0, end: COMPLETE, starts: 1 },
  { condition: ON_FAILURE, maxAttempts: 2, end: FAILED, starts: 3 },
  { condition: ANY, maxAttempts: 2, end: FAILED, starts: 3 },
];

async function start(
  mode: keyof typeof modes,
  { condition, maxAttempts, end }: (typeof policies)[number],
): Promise<ClusterSim> {
  const sim = await ClusterSim.start(['n1']);
  await sim.limitHistory(0);
  sim.behaviours['good'] = { end: { state: end, afterMs: 500 } };
  const restart = { condition, maxAttempts, delay: { seconds: 1 } };
  await sim.create('s', { ...replicated(1, {}, { restart }), mode: modes[mode] });
  return sim;
}

const starts = (sim: ClusterSim) =>
  sim.transitions.filter(({ to }) => to === TaskState.RUNNING).length;

describe('with a task history of nothing, what is over stays over', () => {
  for (const mode of Object.keys(modes) as (keyof typeof modes)[]) {
    for (const policy of policies) {
      const { condition, maxAttempts, end } = policy;
      const name = `${Condition[condition]}, ${maxAttempts} attempts, ${TaskState[end]}`;
      it(`${mode}: ${name}: ${policy.starts} starts`, async () => {
        const sim = await start(mode, policy);
        await sim.run(60_000);
        assert.equal(starts(sim), policy.starts);
        await sim.newLeader();
        await sim.setNode('n1', NodeState.READY, Availability.PAUSE);
        await sim.setNode('n1', NodeState.READY);
        await sim.run(60_000);
        assert.equal(starts(sim), policy.starts, 'under the next leader too');
        await sim.stop();
      });
    }
  }
});

describe('what a slot has to remember', () => {
  it('is not pushed out by tasks that were only moved', () => {
    const ends = [FAILED, FAILED, SHUTDOWN, SHUTDOWN, SHUTDOWN, RUNNING];
    const tasks = ends.map((state, age) =>
      Task.fromPartial({
        id: `${age}`,
        slot: 1,
        meta: { createdAt: new Date(age), version: { index: age } },
        spec: { restart: { condition: ANY, maxAttempts: 2 } },
        desiredState: state === RUNNING ? RUNNING : SHUTDOWN,
        status: { state },
      }),
    );
    const service = Service.fromPartial({ id: 's' });
    const cluster = Cluster.fromPartial({
      spec: { orchestration: { taskHistoryRetentionLimit: 3 } },
    });
    const doomed = reapSlot({ service, cluster, tasks, node: () => undefined });
    assert.deepEqual(
      doomed.map(({ id }) => id),
      ['2', '3', '4'],
    );
  });

  it('goes with the node of a global service', async () => {
    const sim = await start('global', policies[0] as (typeof policies)[number]);
    await sim.run(10_000);
    assert.equal(sim.tasks('s').length, 1);
    await sim.store.update((tx) => tx.remove('node', 'n1'));
    await sim.run(10_000);
    assert.deepEqual(sim.tasks('s'), []);
    await sim.stop();
  });
});
