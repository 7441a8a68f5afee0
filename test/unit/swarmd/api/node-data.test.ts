import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SwarmError } from '../../../../common/base/errors.ts';
import { Node, Service, Task } from '../../../../proto/gen/swarm/objects.ts';
import { VolumeProtection } from '../../../../proto/gen/swarm/protection.ts';
import { Mount_MountType as MountType } from '../../../../proto/gen/swarm/specs.ts';
import { NodeState, TaskState } from '../../../../proto/gen/swarm/types.ts';
import { VolumeStamp_State as State } from '../../../../proto/gen/swarm/volumes.ts';
import { currentTask } from '../../../../swarmd/node-rpc/locator.ts';
import { volumeRecord } from '../../manager/health/findings/volume-record.ts';
import { apiBench, NODE_ID } from './bench.ts';

const owners = [{ service: 'db', slot: 1 }];

/** `other` has the data of the service `db`. */
async function benchWith(state: NodeState, options?: Parameters<typeof apiBench>[0]) {
  const bench = await apiBench(options);
  const { store } = bench.control.context;
  const mounts = [{ type: MountType.VOLUME, source: 'data', target: '/data' }];
  const spec = {
    annotations: { name: 'db' },
    mode: { $case: 'replicated', replicated: { replicas: 0 } },
    task: { runtime: { $case: 'container', container: { mounts } } },
  } as const;
  await store.update((tx) => {
    const description = { hostname: 'other' };
    tx.create('node', Node.fromPartial({ id: 'other', spec: {}, description, status: { state } }));
    tx.create('service', Service.fromPartial({ id: 'db', pinsByDefault: true, spec }));
    tx.create('claim', volumeRecord('other', 'data', { owners }));
  });
  const warnings = async (path: string): Promise<string[]> =>
    (await bench.call('GET', path)).json.Warnings;
  return { ...bench, store, warnings };
}

test("a node's removal names the volumes that only it has", async () => {
  const { store, warnings } = await benchWith(NodeState.READY);
  await store.update((tx) => {
    tx.create('claim', volumeRecord('other', 'moved', { stamp: { state: State.MOVED } }));
    tx.create('claim', volumeRecord('other', 'nfs', { stamp: { isRemote: true } }));
    tx.create('claim', volumeRecord('other', 'released', { isReleased: true }));
    tx.create('claim', volumeRecord('other', '/srv/unused'));
  });
  assert.deepEqual(await warnings('/nodes/other/removal'), [
    'other has the last copy of volume data (used by db): first run "swarmctl volume move other/data --to NODE"',
  ]);
  assert.deepEqual(await warnings('/swarm/leave'), []);
});

for (const state of [NodeState.READY, NodeState.DOWN]) {
  test(`a standby copy is the last one only if its home is lost: ${NodeState[state]}`, async () => {
    const { store, warnings } = await benchWith(state);
    const standby = { copy: { nodeId: NODE_ID, dataId: 'other/data', generation: 1 } };
    await store.update((tx) =>
      tx.create('protection', VolumeProtection.fromPartial({ id: 'data', standby })),
    );
    assert.match(
      (await warnings('/swarm/leave')).join(),
      state === NodeState.DOWN ? /last copy of volume data, a standby .*volume promote data/ : /^$/,
    );
  });
}

test('a dry run of a drain is blocked by a move that the nodes would refuse', async () => {
  let refusal: SwarmError | undefined;
  const checkMove = async () => {
    if (refusal) throw refusal;
  };
  const { call } = await benchWith(NodeState.READY, { checkMove });
  const step = async () =>
    (await call('POST', '/nodes/other/drain?moveVolumes=1&dryRun=1')).json.Steps[0];
  assert.equal((await step()).State, 'waiting');
  refusal = new SwarmError('SWM_FAILED_PRECONDITION', 'no space', { hint: 'Free some.' });
  const { State: state, Message, Hint } = await step();
  assert.deepEqual(
    [state, Message, Hint],
    ['blocked', 'the move to host1 would fail: no space', 'Free some.'],
  );
});

test("a slot's name means its current task, not the one that a lost node last reported", () => {
  const task = (nodeId: string, desiredState: TaskState, state: TaskState) =>
    Task.fromPartial({ nodeId, desiredState, status: { state, container: { containerId: 'c' } } });
  const old = task('old', TaskState.SHUTDOWN, TaskState.RUNNING);
  const next = (state: TaskState) => task('new', TaskState.RUNNING, state);
  const nodeOf = (isUp: boolean, ...slot: Task[]) => currentTask(slot, () => isUp)?.nodeId;
  for (const isUp of [true, false]) {
    assert.equal(nodeOf(isUp, old, next(TaskState.RUNNING)), 'new');
    assert.equal(nodeOf(isUp, old, next(TaskState.STARTING)), 'new');
    assert.equal(nodeOf(isUp, old, next(TaskState.PREPARING)), undefined);
    assert.equal(nodeOf(isUp, old), isUp ? 'old' : undefined);
  }
});
