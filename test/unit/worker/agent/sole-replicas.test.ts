import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Network, Service } from '../../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import { task } from '../../manager/nodes/dispatcher/objects.ts';
import { AgentWorld } from './harness.ts';

const networks = [{ network: Network.fromPartial({ id: 'back' }), addresses: ['10.0.1.3/24'] }];

test('a running task follows whether its service has one replica', async (t) => {
  const world = await AgentWorld.start();
  t.after(() => world.agent.stop({ leave: false }));
  const scale = async (replicas: number) => {
    await world.manager.store.update((tx) => {
      const meta = tx.get('service', 'service')?.meta;
      const mode = { $case: 'replicated', replicated: { replicas } } as const;
      const spec = { annotations: { name: 'web' }, mode };
      tx[meta ? 'update' : 'create']('service', Service.fromPartial({ id: 'service', meta, spec }));
    });
    await world.run(1_000);
    return world.soleReplicas;
  };
  await scale(2);
  await world.manager.put({ tasks: [task('t1', 'n1', { networks })] });
  await world.reaches('t1', TaskState.RUNNING);
  assert.deepEqual(
    [world.soleReplicas, await scale(1), await scale(3), await scale(1)],
    [[], ['t1'], [], ['t1']],
  );
  world.soleReplicas = [];
  await world.restartAgent();
  assert.deepEqual(world.soleReplicas, ['t1']);
});
