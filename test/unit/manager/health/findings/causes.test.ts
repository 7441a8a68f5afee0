import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STACK_LABEL } from '../../../../../common/api/stacks/stack.ts';
import { claimVolume } from '../../../../../manager/model/volumes/claims.ts';
import { VolumeMove_Phase as Phase, VolumeMove } from '../../../../../proto/gen/swarm/objects.ts';
import { Mount_MountType as MountType } from '../../../../../proto/gen/swarm/specs.ts';
import { NodeState, NodeStatus, TaskState } from '../../../../../proto/gen/swarm/types.ts';
import { diagnosisLines } from '../../../../../swarmctl/output/objects/findings.ts';
import { World } from './world.ts';

const USERS = { files: ['web', 'worker'], rows: ['db'] };

/** The services of the stack `app`, with their volumes on node `a`. */
async function sharedWorld(): Promise<World> {
  const world = new World();
  await world.nodes(['a', 'b']);
  for (const [volume, names] of Object.entries(USERS)) {
    const mounts = [{ type: MountType.VOLUME, source: volume, target: '/data' }];
    const task = { runtime: { $case: 'container', container: { mounts } } } as const;
    for (const name of names) {
      const annotations = { name, labels: { [STACK_LABEL]: 'app' } };
      await world.service(name, { pinsByDefault: true, spec: { annotations, task } });
    }
    const owners = names.map((service) => ({ service, slot: 1 }));
    await world.store.update((tx) => claimVolume(tx, { volume, nodeId: 'a' }, owners));
  }
  return world;
}

async function printed(world: World, ref?: string): Promise<string> {
  return diagnosisLines(await world.why(ref), world.clock.now())
    .join(' ')
    .replace(/ +/g, ' ');
}

test('a node that is down is one error, and each service keeps its finding and verdict', async () => {
  const world = await sharedWorld();
  const status = NodeStatus.fromPartial({ state: NodeState.DOWN });
  await world.store.update((tx) => tx.update('node', { ...tx.get('node', 'a')!, status }));
  for (const [name, host] of [
    ['tied', 'a'],
    ['typo', 'c'],
  ] as const) {
    const spec = { placement: { constraints: [`node.hostname==${host}`] } };
    await world.service(name, { spec: { task: spec } });
    await world.task(name, {
      spec,
      nodeId: '',
      status: { state: TaskState.PENDING, err: 'no suitable node' },
    });
  }
  const text = await printed(world);
  assert.deepEqual(text.match(/ERROR: \w+ \w+/g), ['ERROR: node a', 'ERROR: service typo']);
  assert.deepEqual(text.match(/volume \w+ is on a/g)?.sort(), [
    'volume files is on a',
    'volume rows is on a',
  ]);
  assert.match(text, /Affected services: db, tied, web, worker/);
  assert.equal((await printed(world, 'app')).match(/ERROR/g)?.length, 1);
  const { findings, parts } = await world.why();
  for (const name of Object.values(USERS).flat()) {
    assert.equal(parts?.find(({ object }) => object.name === name)?.verdict, 'failing');
    assert.ok(findings.some(({ object }) => object.name === name));
    assert.match(await printed(world, name), /ERROR: .*volume \w+ is on a/);
  }
});

test("a volume's finding is printed once, with its services", async () => {
  const world = await sharedWorld();
  await world.store.batch(Object.keys(USERS), (tx, id) => {
    const move = { id, phase: Phase.FAILED, volumes: [id], fromNodeId: 'a', toNodeId: 'b' };
    tx.create('move', VolumeMove.fromPartial(move));
  });
  for (const ref of [undefined, 'app']) {
    const text = await printed(world, ref);
    assert.equal(text.match(/the move of volume/g)?.length, 2);
    assert.match(text, /Affected services: web, worker/);
  }
});
