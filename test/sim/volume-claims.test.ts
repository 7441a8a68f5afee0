import assert from 'node:assert/strict';
import { afterEach, test } from 'node:test';
import { serviceWarnings } from '../../manager/admission/stored-problems.ts';
import type { ControlContext } from '../../manager/admission/write.ts';
import { releaseVolume } from '../../manager/data/records/operations.ts';
import { requiredLevel } from '../../manager/model/nodes/cluster-level.ts';
import { ownerName } from '../../manager/model/volumes/claims.ts';
import { resolveClaim } from '../../manager/model/volumes/resolve-claim.ts';
import {
  createService,
  removeService,
  updateService,
} from '../../manager/workloads/services/operations.ts';
import { UpdateServiceRequest_Rollback as Rollback } from '../../proto/gen/swarm/control.ts';
import { Node, type Service, type Task } from '../../proto/gen/swarm/objects.ts';
import { NodeSpec_Availability as Availability } from '../../proto/gen/swarm/specs.ts';
import { NodeRole, NodeState, TaskState } from '../../proto/gen/swarm/types.ts';
import { type VolumeServiceInit, volumeService } from '../unit/manager/store/volume-service.ts';
import { ControlPlane } from './control-plane.ts';
import type { SimNode } from './sim-node.ts';

const SETTLE_MS = 5_000;
const NODE_DOWN_MS = 40_000;
let plane: ControlPlane;

afterEach(() => plane.stop());

const context = () => {
  const { store, clock, random } = plane;
  return { store, clock, random } as unknown as ControlContext;
};
const host = (id: string) => plane.nodes.find((node) => node.id === id) as SimNode;
const stored = (name: string) =>
  plane.store.view((tx) => tx.find('service', { name }))[0] as Service;

async function create(init: VolumeServiceInit = {}): Promise<void> {
  await createService(context(), { spec: volumeService(init) });
  await plane.run(SETTLE_MS);
}

async function update(init: VolumeServiceInit): Promise<void> {
  const { id, meta } = stored(init.name ?? 'db');
  await updateService(context(), {
    serviceId: id,
    version: meta?.version,
    spec: volumeService(init),
    rollback: Rollback.NONE,
  });
  await plane.run(SETTLE_MS);
}

async function changeNode(id: string, change: Parameters<typeof Node.fromPartial>[0]) {
  await plane.store.update((tx) => {
    const node = tx.get('node', id) as Node;
    tx.update('node', { ...Node.fromPartial({ ...node, ...change }), meta: node.meta });
  });
  await plane.run(SETTLE_MS);
}

const drain = (id: string) => changeNode(id, { spec: { availability: Availability.DRAIN } });

async function release(reference: string): Promise<void> {
  await releaseVolume(
    context(),
    plane.store.view((tx) => resolveClaim(tx, reference)),
  );
  await plane.run(SETTLE_MS);
}

function current(name = 'db', slot = 1): Task {
  const tasks = plane.store.view((tx) =>
    tx.find('task', { slot: { serviceId: stored(name).id, slot } }),
  );
  return tasks.find(({ desiredState }) => desiredState <= TaskState.RUNNING) as Task;
}

/** The node on which a slot runs, or why it does not. */
function place(name = 'db', slot = 1): string {
  const { nodeId, status } = current(name, slot);
  return status?.state === TaskState.RUNNING ? nodeId : (status?.err ?? '');
}

function claims(): string[] {
  const all = plane.store.view((tx) => [...tx.all('claim')]);
  return all.map(({ id, owners }) => `${id} ${owners.map(ownerName).sort()}`.trim()).sort();
}

/** Makes the scheduler favour any other node. */
const crowd = (node: string) => create({ name: 'crowd', volumes: [], replicas: 3, node });

test('a pinned slot stays with its data through an update, a crash and service rm', async () => {
  plane = await ControlPlane.start(2);
  await create();
  await crowd('n1');
  await update({ dir: '/v2' });
  host('n1').engine.exit(current().id, 1);
  await plane.run(SETTLE_MS);
  await removeService(context(), { id: stored('db').id });
  await create();
  assert.equal(place(), 'n1');
  assert.equal(host('n1').volumes.contents.get('data')?.length, 4);
  assert.deepEqual(claims(), ['n1/data db.1']);
  assert.equal(plane.store.view(requiredLevel), 3);
});

test('a pinned slot waits for a drained node and names the remedies, until it is released', async () => {
  plane = await ControlPlane.start(2);
  await create();
  await assert.rejects(release('data'), /volume n1\/data is in use by task db\.1\./);
  await drain('n1');
  assert.match(
    place(),
    /^volume data is on n1, which is drained: .*move n1\/data.*release n1\/data/,
  );
  await release('data');
  assert.equal(place(), 'n2');
  assert.deepEqual(claims(), ['n1/data', 'n2/data db.1']);
});

test('after a partition, the replacement starts only when the old task has stopped', async () => {
  plane = await ControlPlane.start(2);
  await create();
  const node = host('n1');
  node.cutLine();
  await plane.run(NODE_DOWN_MS);
  assert.match(place(), /is on n1, which is down/);
  const running: number[] = [];
  node.volumes.onAccess(() => running.push(node.containersOf(stored('db').id)));
  node.mendLine();
  await plane.run(NODE_DOWN_MS);
  assert.deepEqual([place(), running], ['n1', [1]]);
});

test('a claim outlives its node, until it is released', async () => {
  plane = await ControlPlane.start(2);
  await create();
  await plane.during(host('n1').powerOff());
  await plane.store.update((tx) => tx.remove('node', 'n1'));
  await plane.run(SETTLE_MS);
  assert.match(place(), /is on n1, which was removed from the swarm/);
  await release('n1/data');
  assert.deepEqual(claims(), ['n1/data', 'n2/data db.1']);
});

test('the claim precedes the first write, and a task that cannot start leaves none', async () => {
  plane = await ControlPlane.start(2);
  host('n1').engine.startError = new Error('no such device');
  const atStart: string[][] = [];
  host('n2').volumes.onAccess(() => atStart.push(claims()));
  await create();
  await plane.run(4 * SETTLE_MS);
  assert.equal(place(), 'n2');
  assert.deepEqual(atStart, [['n2/data db.1']]);
});

test('a pinned task is rejected if its volume vanished, and volume rm ends the claim', async () => {
  plane = await ControlPlane.start(1);
  await create();
  await update({ replicas: 0 });
  const { volumes } = host('n1');
  volumes.contents.delete('data');
  await update({});
  assert.match(place(), /^volume data is missing on n1: .*volume release n1\/data/);
  assert.equal(volumes.contents.has('data'), false);
  volumes.contents.set('data', []);
  await update({ replicas: 0 });
  await volumes.disk.remove('data', false);
  await plane.run(SETTLE_MS);
  assert.deepEqual(claims(), []);
});

test('prefer stays while it can, also across an election, and then warns', async () => {
  plane = await ControlPlane.start(2);
  await create({ policy: 'prefer' });
  await crowd('n1');
  await changeNode('n1', { status: { state: NodeState.UNKNOWN } });
  await update({ policy: 'prefer', dir: '/v2' });
  await changeNode('n1', { status: { state: NodeState.READY } });
  assert.deepEqual([place(), current().volumePlacement?.warnings], ['n1', []]);
  await drain('n1');
  assert.deepEqual(current().volumePlacement?.warnings, [
    'starts with an empty volume data on n2: its data is on n1',
  ]);
  assert.deepEqual(claims(), ['n1/data', 'n2/data db.1']);
});

test('a change from any to pin keeps the slot with its data', async () => {
  plane = await ControlPlane.start(2);
  await create({ policy: 'any' });
  await crowd('n1');
  await update({ policy: 'pin' });
  assert.deepEqual([place(), claims()], ['n1', ['n1/data db.1']]);
  await drain('n1');
  await release('data');
  assert.equal(place(), 'n2');
});

test('scaling 1 to 3 to 1 keeps the first slot, even while it waits', async () => {
  plane = await ControlPlane.start(3);
  const volumes = ['data-{{.Task.Slot}}'];
  await create({ volumes });
  await update({ volumes, replicas: 3 });
  await drain('n1');
  await update({ volumes });
  assert.match(place(), /volume data-1 is on n1/);
  assert.equal(claims().length, 3);
});

test('services that share a volume name meet on one node, unless constrained apart', async () => {
  plane = await ControlPlane.start(3);
  await Promise.all(
    ['db', 'backup'].map((name) => createService(context(), { spec: volumeService({ name }) })),
  );
  await plane.run(SETTLE_MS);
  await create({ name: 'other', node: 'n3' });
  assert.deepEqual(claims(), ['n1/data backup.1,db.1', 'n3/data other.1']);
  assert.match(current('other').volumePlacement?.warnings[0] ?? '', /its data is on n1/);
});

test('a slot with volumes on two nodes says so', async () => {
  plane = await ControlPlane.start(2);
  await create({ volumes: ['a'], node: 'n1' });
  await update({ volumes: ['b'], node: 'n2' });
  await update({ volumes: ['a', 'b'] });
  const prepared = plane.store.view((tx) => [...tx.all('task')]).find((task) => task.prepared);
  assert.equal(place(), 'n2');
  assert.match(
    prepared?.status?.err ?? '',
    /^volume a is on n1, but volume b is on n2: .*move n2\/b --to n1/,
  );
});

test('nothing is claimed before the last manager is upgraded; then running tasks are', async () => {
  plane = await ControlPlane.start(1);
  const description = { engine: { engineVersion: '0.1.0' }, featureLevel: 1 };
  const manager = Node.fromPartial({ id: 'm', role: NodeRole.MANAGER, description });
  await plane.store.update((tx) => tx.create('node', manager));
  await assert.rejects(create({ policy: 'pin' }), /a volume policy requires feature level 2/);
  await create();
  assert.deepEqual([claims(), plane.store.view(requiredLevel)], [[], 0]);
  await changeNode('m', { description: { ...description, featureLevel: 2 } });
  assert.deepEqual(claims(), ['n1/data db.1']);
  await update({ dir: '/v2' });
  assert.equal(stored('db').pinsByDefault, undefined);
});

test('a start-first update never runs two tasks on a pinned volume', async () => {
  plane = await ControlPlane.start(1);
  await create({ startsFirst: true });
  const running: number[] = [];
  host('n1').volumes.onAccess(() => running.push(host('n1').containersOf(stored('db').id)));
  await update({ startsFirst: true, dir: '/v2' });
  assert.deepEqual([place(), running], ['n1', [1]]);
});

test('a policy without effect is refused, and start-first gets a warning', async () => {
  plane = await ControlPlane.start(1);
  await assert.rejects(create({ policy: 'sticky' }), /must be pin, prefer or any/);
  for (const name of ['', 'data-{{.Task.ID}}']) {
    await assert.rejects(create({ policy: 'pin', volumes: [name] }), /requires a volume name/);
  }
  await create({ startsFirst: true });
  const warnings = plane.store.view((tx) => serviceWarnings(tx, stored('db').spec));
  assert.match(warnings.join(), /start-first is ignored/);
});
