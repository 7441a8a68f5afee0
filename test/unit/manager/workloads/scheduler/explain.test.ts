import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explainPlacement } from '../../../../../manager/workloads/scheduler/explain.ts';
import { NodeState } from '../../../../../proto/gen/swarm/types.ts';
import { localStore } from '../../../../support/local-store.ts';
import { node, running, waiting } from './objects.ts';

test('any manager can tell why a task has no place, node by node', async () => {
  const { store } = localStore();
  const description = { resources: { memoryBytes: 100 } };
  const task = waiting('t', { spec: { resources: { reservations: { memoryBytes: 60 } } } });
  await store.update((tx) => {
    tx.create('node', node('a', { description }));
    tx.create('node', node('b', { description }));
    tx.create('node', node('c', { status: { state: NodeState.DOWN } }));
    tx.create('task', running('y', 'a', { spec: task.spec as never }));
    tx.create('task', task);
  });
  const { summary, rejections } = store.view((tx) => explainPlacement(tx, task));
  assert.equal(
    summary,
    'no suitable node (1 node not available for new tasks; insufficient resources on 1 node)',
  );
  assert.deepEqual(rejections, [
    { nodeId: 'a', filter: 'Resource', wanted: '60 B', had: '40 B free' },
    { nodeId: 'c', filter: 'Ready', wanted: 'ready and active', had: 'down and active' },
  ]);
});

test('a task of an encrypted network goes where the kernel can encrypt', async () => {
  const { store } = localStore();
  const able = { espNonce: Buffer.alloc(16), wireguardKey: Buffer.alloc(32) };
  const none = Buffer.alloc(0);
  const taskOf = (encrypted: string) => {
    const spec = { annotations: { name: 'secret' }, driverConfig: { options: { encrypted } } };
    return waiting('t', { networks: [{ network: { id: 'n', spec } }] });
  };
  await store.update((tx) => {
    tx.create('node', node('a', { description: { ...able, espNonce: none } }));
    tx.create('node', node('b', { description: { ...able, wireguardKey: none } }));
    tx.create('node', node('c', { description: able }));
  });
  for (const [encrypted, nodeId, name] of [
    ['', 'a', 'ESP'],
    ['wireguard', 'b', 'WireGuard'],
  ] as const) {
    const { rejections } = store.view((tx) => explainPlacement(tx, taskOf(encrypted)));
    const wanted = `a kernel with ${name} for the encrypted network secret`;
    assert.deepEqual(rejections, [{ nodeId, filter: 'Encryption', wanted, had: 'none' }]);
  }
});
