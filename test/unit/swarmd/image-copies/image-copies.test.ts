import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { silentLogger } from '../../../../common/log/logger.ts';
import { Task } from '../../../../proto/gen/swarm/objects.ts';
import { NodeRole, NodeState, TaskState } from '../../../../proto/gen/swarm/types.ts';
import { ImageCopies } from '../../../../swarmd/image-copies/image-copies.ts';
import { nodeOrder } from '../../../../worker/index.ts';
import { onEnd } from '../../../support/cleanup.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';
import { serviceSpec } from '../../manager/control-fixture.ts';
import { addNode, apiBench, FakeNode } from '../api/bench.ts';

const IMAGE = `mine:latest@sha256:${'1'.repeat(64)}`;
/** In the order in which they are to keep the image. */
const MANAGERS = nodeOrder(IMAGE, ['manager-a', 'manager-b', 'manager-c']);
const [FIRST, SECOND] = MANAGERS as [string, string, string];
const MINUTE = 60_000;

/** Three managers and two workers. The service `web` runs on `worker-a`, which built its image. */
async function cluster(
  t: TestContext,
  { managers = MANAGERS, ...init }: { managers?: readonly string[]; homemadeImageBytes: number },
) {
  const { control, manager } = await apiBench({ swarm: false });
  const { store } = control;
  const clock = new VirtualClock();
  const holders = new Set(['worker-a']);
  const full = new Set<string>();
  for (const id of managers) await addNode(control, id, id, NodeRole.MANAGER);
  for (const id of ['worker-a', 'worker-b']) await addNode(control, id, id, NodeRole.WORKER);
  const runtime = { $case: 'container' as const, container: { image: IMAGE } };
  const { service } = await control.control.createService({
    spec: serviceSpec('web', { task: { runtime } }),
  });
  const run = (nodeId: string) =>
    store.update((tx) => {
      const container = { containerId: 'c', ...init };
      const status = { state: TaskState.RUNNING, container };
      const what = { id: `on-${nodeId}`, nodeId, serviceId: service.id, spec: { runtime } };
      tx.create('task', Task.fromPartial({ ...what, desiredState: TaskState.RUNNING, status }));
    });
  const lose = (nodeId: string) =>
    store.update((tx) => {
      holders.delete(nodeId);
      const node = tx.get('node', nodeId);
      if (node?.status) {
        tx.update('node', { ...node, status: { ...node.status, state: NodeState.DOWN } });
      }
    });
  const nodes = managers.map((nodeId) => {
    const node = new FakeNode();
    Object.assign(node.engine.images, {
      holders: async (_: string, asked: string[]) => asked.filter((id) => holders.has(id)),
    });
    node.become({ nodeId, role: 'manager' }, manager);
    const keep = async (place: string) => {
      if (full.has(place)) throw new Error('not enough disk space');
      holders.add(place);
    };
    return new ImageCopies({ node, clock, logger: silentLogger, keep });
  });
  for (const node of nodes) await node.start();
  onEnd(t, async () => {
    for (const node of nodes) await node.stop();
  });
  const copies = async () => {
    await clock.advance(MINUTE);
    return [...holders].sort();
  };
  return { clock, copies, full, holders, lose, run };
}

test('an image that no registry has is on two nodes within a minute, and again after a loss', async (t) => {
  const { clock, copies, lose, run } = await cluster(t, { homemadeImageBytes: 1e6 });
  await run('worker-a');
  assert.deepEqual(await copies(), [FIRST, 'worker-a']);
  assert.equal(clock.pending, 0, 'nothing wakes up at rest');
  await lose(FIRST);
  assert.deepEqual(await copies(), [SECOND, 'worker-a']);
  await lose('worker-a');
  assert.deepEqual(await copies(), [SECOND, MANAGERS[2]].sort());
});

test('a manager whose disk is full leaves it to the next', async (t) => {
  const { copies, full, run } = await cluster(t, { homemadeImageBytes: 1e6 });
  full.add(FIRST);
  await run('worker-a');
  assert.deepEqual(await copies(), [SECOND, 'worker-a']);
});

test('no copy is made of what two nodes run, or a registry has', async (t) => {
  const two = await cluster(t, { homemadeImageBytes: 1e6 });
  two.holders.add('worker-b');
  await two.run('worker-a');
  await two.run('worker-b');
  assert.deepEqual(await two.copies(), ['worker-a', 'worker-b']);
  const pulled = await cluster(t, { homemadeImageBytes: 0 });
  await pulled.run('worker-a');
  assert.deepEqual(await pulled.copies(), ['worker-a']);
});

test('the only manager has a worker keep the second copy, where the service may run', async (t) => {
  const [only] = MANAGERS as [string];
  const { copies, full, holders, run } = await cluster(t, {
    managers: [only],
    homemadeImageBytes: 1e6,
  });
  holders.clear();
  holders.add(only);
  const [first, second] = nodeOrder(IMAGE, ['worker-a', 'worker-b']) as [string, string];
  full.add(first);
  await run(only);
  assert.deepEqual(await copies(), [only, second].sort());
});
