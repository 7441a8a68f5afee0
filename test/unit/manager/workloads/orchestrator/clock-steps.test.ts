import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  UpdateConfig_FailureAction as FailureAction,
  TaskState,
  UpdateStatus_UpdateState as UpdateState,
} from '../../../../../proto/gen/swarm/types.ts';
import { ClusterSim } from './cluster-sim.ts';
import { replicated, withImage } from './specs.ts';

const HOUR_MS = 3_600_000;
const SECONDS = 30;

/** By the image that a service is updated to. */
const STORIES = {
  slow: 'an update, one task after the other',
  brief: 'an update that is rolled back',
  weary: 'tasks that fail and are restarted',
} as const;

/** A service of three tasks, which have failed once before, at the beginning of its update. */
async function updating(image: string): Promise<ClusterSim> {
  const sim = await ClusterSim.start(['n1', 'n2', 'n3']);
  const fails = (afterMs: number) => ({ end: { state: TaskState.FAILED, afterMs } });
  sim.behaviours['slow'] = { start: { state: TaskState.RUNNING, afterMs: 2_000 }, stopMs: 1_000 };
  sim.behaviours['brief'] = fails(3_000);
  sim.behaviours['weary'] = fails(7_000);
  sim.behaviours['good'] = fails(100);
  const update = { parallelism: 1, delay: { seconds: 2 }, failureAction: FailureAction.ROLLBACK };
  await sim.limitHistory(3);
  await sim.create('s', replicated(3, { update }));
  await sim.run(1_000);
  sim.behaviours['good'] = { stopMs: 1_500 };
  await sim.until(() => sim.running('s').length === 3);
  await sim.updateService('s', withImage(image));
  return sim;
}

/** What there is to see each second, with a step of the clock before one of them. */
async function story(image: string, step = { second: 0, ms: 0 }): Promise<string[]> {
  const sim = await updating(image);
  const seen: string[] = [];
  for (let second = 0; second < SECONDS; second++) {
    if (second === step.second) sim.clock.step(step.ms);
    await sim.run(1_000);
    const tasks = sim.tasks('s').map(({ id, slot, status }) => {
      return `${slot}.${id.slice(0, 4)} ${TaskState[status?.state ?? 0]}`;
    });
    seen.push(`${UpdateState[sim.service('s').updateStatus?.state ?? 0]}: ${tasks.sort()}`);
  }
  await sim.stop();
  return seen;
}

for (const [image, what] of Object.entries(STORIES)) {
  for (const [whither, ms] of Object.entries({ forward: HOUR_MS, back: -HOUR_MS })) {
    test(`whenever the clock is set ${whither}, nothing changes for ${what}`, async () => {
      const usual = await story(image);
      for (let second = 0; second < SECONDS / 2; second++) {
        assert.deepEqual(await story(image, { second, ms }), usual, `in second ${second}`);
      }
    });
  }
}

for (const [where, ms] of Object.entries({ ahead: HOUR_MS, behind: -HOUR_MS })) {
  test(`a new leader whose clock is ${where} goes on with an update`, async () => {
    const sim = await updating('slow');
    await sim.run(500);
    sim.clock.step(ms);
    await sim.newLeader();
    await sim.until(() => {
      assert.ok(sim.running('s').length >= 2, 'more than one task is replaced at a time');
      return sim.service('s').updateStatus?.state === UpdateState.COMPLETED;
    });
    await sim.stop();
  });
}
