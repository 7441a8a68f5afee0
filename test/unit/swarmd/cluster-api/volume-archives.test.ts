import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VolumeMove_Phase as Phase, VolumeMove } from '../../../../proto/gen/swarm/objects.ts';
import { NODE_ID } from '../api/bench.ts';
import { call } from './calls.ts';
import { testCluster, WORKER_ID } from './cluster.ts';

test('a restore is refused while the volume is being moved', async (t) => {
  const cluster = await testCluster(t);
  const ends = { fromNodeId: WORKER_ID, toNodeId: NODE_ID };
  const move = VolumeMove.fromPartial({
    id: 'm',
    volumes: ['data'],
    phase: Phase.INSTALLING,
    ...ends,
  });
  await cluster.manager.control.context.store.update((tx) => tx.create('move', move));
  const { status, json } = await call(cluster, 'PUT', '/volume-archive?volume=host2/data');
  assert.equal(status, 409);
  assert.match(json.message, /is being moved from host2 to host1/);
});
