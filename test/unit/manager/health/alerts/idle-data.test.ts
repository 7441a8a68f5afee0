import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Mount_MountType as MountType } from '../../../../../proto/gen/swarm/specs.ts';
import { NodeState, TaskState } from '../../../../../proto/gen/swarm/types.ts';
import { volumeRecord } from '../findings/volume-record.ts';
import { AlertWorld } from './alert-world.ts';

type Fields = NonNullable<Parameters<AlertWorld['service']>[1]>;

const mounts = [{ type: MountType.VOLUME, source: 'data', target: '/data' }];
const task = { runtime: { $case: 'container', container: { mounts } } } as const;
const ZERO = { $case: 'replicated', replicated: { replicas: 0 } } as const;
const JOB = { $case: 'replicatedJob', replicatedJob: { totalCompletions: 1 } } as const;
const FIRING = 'firing data-unavailable db';

const IDLE: Record<string, Fields> = {
  stopped: { stopped: {} },
  'scaled to 0': { spec: { mode: ZERO } },
  asleep: { spec: { mode: ZERO, autoscale: { min: 0, max: 1 } } },
  'a cron job': { spec: { mode: JOB }, cronStatus: {} },
  'a finished job': { spec: { mode: JOB } },
  'stopped, and only prefers its node': { stopped: {}, pinsByDefault: false },
};

const LOSSES: Record<string, (world: AlertWorld, isLost: boolean) => Promise<void>> = {
  'which is down': (world, isLost) => world.setNode('b', isLost ? NodeState.DOWN : NodeState.READY),
  'is missing': (world, isMissing) => world.patch('claim', 'b/data', { isMissing }),
};

async function worldWith(t: TestContext, fields: Fields) {
  const world = await AlertWorld.start(t);
  await world.service('db', { pinsByDefault: true, ...fields, spec: { task, ...fields.spec } });
  const slot = fields.spec?.mode === JOB ? 0 : 1;
  const record = volumeRecord('b', 'data', { owners: [{ service: 'db', slot }] });
  await world.store.update((tx) => tx.create('claim', record));
  if (slot === 0) {
    const status = { state: TaskState.COMPLETE };
    await world.task('db', { slot, nodeId: 'b', desiredState: TaskState.COMPLETE, status });
  }
  const alerts = async (seconds: number) =>
    (await world.after(seconds)).filter((line) => line.includes('data-unavailable'));
  const findings = async () =>
    (await world.summaries('db')).filter((line) => line.includes('volume-unavailable')).join();
  return { world, alerts, findings };
}

for (const [state, fields] of Object.entries(IDLE)) {
  for (const [loss, lose] of Object.entries(LOSSES)) {
    test(`a service that is ${state} reports "${loss}"`, async (t) => {
      const { world, alerts, findings } = await worldWith(t, fields);
      assert.deepEqual([await alerts(60), await findings()], [[], '']);
      await lose(world, true);
      assert.match(await findings(), new RegExp(`^error .*the next .*volume data .*${loss}`));
      assert.deepEqual(await alerts(40), [FIRING]);
      await lose(world, false);
      assert.deepEqual(await alerts(40), [FIRING, 'resolved data-unavailable db']);
    });
  }
}

test('an election raises no alert, and a start that waits resolves none', async (t) => {
  const { world, alerts, findings } = await worldWith(t, { stopped: {} });
  await world.setNode('b', NodeState.UNKNOWN);
  assert.match(await findings(), /^warning/);
  assert.deepEqual(await alerts(60), []);
  await world.setNode('b', NodeState.DOWN);
  assert.deepEqual(await alerts(40), [FIRING]);
  await world.patch('service', 'dbid', { stopped: undefined });
  await world.task('db', { spec: task, nodeId: '', status: { state: TaskState.PENDING } });
  assert.deepEqual(await alerts(60), [FIRING]);
});
