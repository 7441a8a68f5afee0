import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Allocator } from '../../../../../manager/workloads/allocator/allocator.ts';
import { withAddedSubnet } from '../../../../../manager/workloads/allocator/network.ts';
import { Scheduler } from '../../../../../manager/workloads/scheduler/scheduler.ts';
import { Node } from '../../../../../proto/gen/swarm/objects.ts';
import { NodeState, TaskState } from '../../../../../proto/gen/swarm/types.ts';
import { localStore } from '../../../../support/local-store.ts';
import { runnerOf } from '../../../../support/run-controller.ts';
import { VirtualClock } from '../../../../support/virtual-clock.ts';
import { addressesOf, World } from './world.ts';

/** A network with 13 addresses, node `a`, and service `web` with one task. */
async function cluster(t: TestContext, ingress: boolean) {
  const clock = new VirtualClock();
  const { store, proposer } = localStore(clock);
  const w = new World(store);
  const components = { store, clock, yieldTurn: async () => {} };
  for (const loop of [runnerOf(Allocator, { store, clock }), new Scheduler(components)]) {
    await loop.start();
    t.after(() => loop.stop());
  }
  const settled = async () => {
    await clock.advance(1_000);
    const writes = proposer.log.length;
    await clock.advance(1_000);
    assert.equal(proposer.log.length, writes, 'the allocator and the scheduler are at rest');
  };
  const networks = ingress ? [] : ['net'];
  const task = (id: string, serviceId: string, slot: number, on = 'a') => {
    const spec = {
      networks: networks.map((target) => ({ target })),
      placement: { constraints: [`node.id==${on}`] },
    };
    return w.task(id, [], { serviceId, slot, spec, specVersion: { index: 1 } });
  };
  const service = async (id: string, replicas: number, on = 'a') => {
    await w.service(id, networks, ingress ? { ports: [{ targetPort: 80 }] } : undefined);
    await Promise.all(
      Array.from({ length: replicas }, (_, i) => task(`${id}${i + 1}`, id, i + 1, on)),
    );
    await settled();
  };
  const node = async (id: string) => {
    await store.update((tx) =>
      tx.create('node', Node.fromPartial({ id, spec: {}, status: { state: NodeState.READY } })),
    );
    await settled();
  };
  const assigned = (serviceId: string) => {
    const tasks = store
      .view((tx) => tx.find('task', { serviceId }))
      .filter(({ status }) => status?.state === TaskState.ASSIGNED);
    for (const one of tasks) assert.equal(addressesOf(one.networks).length, 1);
    return tasks.length;
  };
  /** The allocator sees the failure before the orchestrator reacts. */
  const crash = async ({ isReplaced }: { isReplaced: boolean }) => {
    await w.move('web1', TaskState.FAILED);
    await settled();
    if (isReplaced) await task('next', 'web', 1);
    await store.update((tx) =>
      tx.update('task', { ...w.get('web1'), desiredState: TaskState.SHUTDOWN }),
    );
    await settled();
  };
  const attachments = (id: string) => store.view((tx) => tx.get('node', id))?.attachments ?? [];
  await w.network('net', { ingress, ipam: { configs: [{ subnet: '10.9.0.0/28' }] } });
  await node('a');
  await service('web', 1);
  return { assigned, attachments, crash, node, service, settled, store, task };
}

for (const ingress of [true, false]) {
  const name = ingress ? 'ingress' : 'overlay';

  test(`${name}: unschedulable tasks starve nobody, and run once a node fits`, async (t) => {
    const c = await cluster(t, ingress);
    await c.service('hog', 20, 'b');
    await c.crash({ isReplaced: true });
    await c.task('successor', 'web', 1);
    await c.service('fresh', 2);
    assert.deepEqual([c.assigned('web'), c.assigned('fresh')], [2, 2]);
    await c.node('b');
    // 13, less 3 VIPs, 2 nodes and 4 tasks.
    assert.equal(c.assigned('hog'), 4);
  });

  test(`${name}: a crashed task's addresses wait for its replacement`, async (t) => {
    const c = await cluster(t, ingress);
    await c.node('b');
    await c.service('hog', 20, 'b');
    await c.node('late');
    await c.crash({ isReplaced: true });
    assert.deepEqual([c.assigned('web'), c.assigned('hog')], [1, 8]);
  });
}

test('an address without a replacement goes to a waiting node, not to a waiting task', async (t) => {
  const c = await cluster(t, true);
  await c.service('hog', 20);
  await c.node('late');
  assert.equal(c.attachments('late').length, 0);
  await c.crash({ isReplaced: false });
  assert.equal(c.attachments('late').length, 1);
});

test('an added subnet reaches every node, and serves all that waited', async (t) => {
  const c = await cluster(t, true);
  await c.service('hog', 20, 'b');
  await c.node('b');
  await c.node('late');
  await c.store.update((tx) =>
    tx.update('network', withAddedSubnet(tx, tx.get('network', 'net')!, '')),
  );
  await c.settled();
  assert.equal(c.assigned('hog'), 20);
  assert.equal(c.attachments('a')[0]?.network?.ipam?.configs.length, 2);
  // 10.255.0.2 would share a conntrack zone with node a.
  assert.deepEqual(addressesOf([...c.attachments('a'), ...c.attachments('late')]), [
    '10.9.0.2/28',
    '10.255.0.3/16',
  ]);
});
