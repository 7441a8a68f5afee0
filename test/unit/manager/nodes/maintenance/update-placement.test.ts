import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ServiceSpec } from '../../../../../proto/gen/swarm/specs.ts';
import { UpdateStatus_UpdateState as UpdateState } from '../../../../../proto/gen/swarm/types.ts';
import { withImage } from '../../workloads/orchestrator/specs.ts';
import { HOST_PORT, mounting, Swarm, spec } from './swarm.ts';

const TWO_PER_NODE = { placement: { maxReplicas: 2 } };
const TWO_FIT = { resources: { reservations: { memoryBytes: 3e9 } } };

function update(swarm: Swarm): Promise<[number, number]> {
  const isDone = () => swarm.service('web').updateStatus?.state === UpdateState.COMPLETED;
  return swarm.update('web', withImage('new')).then(() => swarm.watch('web', isDone));
}

function updatedTasks(swarm: Swarm): number {
  const wanted = swarm.service('web').specVersion?.index;
  return swarm.running('web').filter((task) => task.specVersion?.index === wanted).length;
}

for (const order of [0, 1]) {
  const first = { update: { order } };
  for (const [what, fields, running] of [
    ['replicas beyond max-per-node', spec(4, first, TWO_PER_NODE), 2],
    ['replicas beyond the memory', spec(3, first, TWO_FIT), 2],
    ['no spare place', spec(2, first, TWO_PER_NODE), 2],
  ] as const) {
    test(`${order ? 'start' : 'stop'}-first completes with ${what}`, async (t) => {
      const swarm = await Swarm.start(t, 1);
      await swarm.create('web', fields);
      const [fewest] = await update(swarm);
      assert.equal(fewest >= running - 1, true);
      assert.equal(updatedTasks(swarm), running);
    });
  }

  test(`${order ? 'start' : 'stop'}-first waits for another slot's host port`, async (t) => {
    const swarm = await Swarm.start(t, 1);
    await swarm.create('web', spec(2, { ...first, endpoint: HOST_PORT }));
    assert.deepEqual(await update(swarm), [0, 1]);
    assert.equal(updatedTasks(swarm), 1);
  });
}

test('start-first never runs two tasks on a pinned volume', async (t) => {
  const swarm = await Swarm.start(t, 2);
  const pinned = mounting({ volumeOptions: { labels: { 'swarm.volume.policy': 'pin' } } });
  await swarm.create('web', spec(1, { update: { order: 1 } }, pinned));
  assert.deepEqual(await update(swarm), [0, 1]);
});

test('a spec that fits nowhere stops no running task, and pauses with the reason', async (t) => {
  const swarm = await Swarm.start(t, 1);
  await swarm.create('web', spec(4, {}, TWO_PER_NODE));
  const placement = { maxReplicas: 2, constraints: ['node.id==nowhere'] };
  await swarm.update('web', (old) =>
    ServiceSpec.fromPartial({ ...old, task: { ...old.task, placement } }),
  );
  await swarm.plane.run(11 * 60_000);
  assert.deepEqual(swarm.spread('web'), [2]);
  assert.match(
    swarm.service('web').updateStatus?.message ?? '',
    /^update paused because task \w+ could not be scheduled: no suitable node/,
  );
});
