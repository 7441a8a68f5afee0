import assert from 'node:assert/strict';
import { test } from 'node:test';
import { claimVolume } from '../../../../manager/model/volumes/claims.ts';
import {
  VolumeMove_Phase as Phase,
  Service,
  VolumeMove,
} from '../../../../proto/gen/swarm/objects.ts';
import { AgentWorld } from './harness.ts';

test("a node's claimed volumes are those of services, removed ones too, and of moves", async () => {
  const world = await AgentWorld.start();
  await world.manager.store.update((tx) => {
    tx.create('service', Service.fromPartial({ id: 's', spec: { annotations: { name: 'db' } } }));
    const claim = (nodeId: string, volume: string, service: string) =>
      claimVolume(tx, { nodeId, volume }, [{ service, slot: 1 }]);
    claim('n1', 'data', 'db');
    claim('n1', 'orphan', 'removed');
    claim('n2', 'elsewhere', 'db');
    const move = (id: string, phase: Phase) =>
      tx.create(
        'move',
        VolumeMove.fromPartial({ id, volumes: [id], fromNodeId: 'n2', toNodeId: 'n1', phase }),
      );
    move('incoming', Phase.INSTALLING);
    move('failed', Phase.FAILED);
  });
  assert.deepEqual(await world.agent.claimedVolumes(), ['data', 'orphan', 'incoming']);
  world.cutLine();
  await assert.rejects(world.agent.claimedVolumes());
  await world.agent.stop({ leave: false });
});
