import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import { Network, Service } from '../../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import { task } from '../../manager/nodes/dispatcher/objects.ts';
import { AgentWorld } from './harness.ts';

const networks = [{ network: Network.fromPartial({ id: 'back' }), addresses: ['10.0.1.3/24'] }];

test("a node follows the names of its running tasks' stacks, and of no others", async (t) => {
  const world = await AgentWorld.start();
  t.after(() => world.agent.stop({ leave: false }));
  const put = (id: string, name: string, stack: string) =>
    world.manager.store.update((tx) => {
      const meta = tx.get('service', id)?.meta;
      const spec = { annotations: { name, labels: { [STACK_LABEL]: stack } } };
      tx[meta ? 'update' : 'create']('service', Service.fromPartial({ id, meta, spec }));
    });
  const known = async () => {
    await world.run(1_000);
    return world.stackNames.flatMap(({ services }) => services.map(({ name }) => name));
  };
  await put('service', 'web', '');
  await put('other', 'blog_db', 'blog');
  await world.manager.put({ tasks: [task('t1', 'n1', { networks })] });
  await world.reaches('t1', TaskState.RUNNING);
  assert.deepEqual(await known(), []);
  await put('service', 'web', 'shop');
  assert.deepEqual(await known(), ['web']);
  await put('db', 'shop_db', 'shop');
  assert.deepEqual(await known(), ['shop_db', 'web']);

  world.stackNames = [];
  await world.restartAgent();
  assert.deepEqual(await known(), ['shop_db', 'web']);
  await world.manager.store.update((tx) => tx.remove('service', 'db'));
  assert.deepEqual(await known(), ['web']);
  world.engine.exit('t1', 1);
  await world.reaches('t1', TaskState.FAILED);
  assert.deepEqual(await known(), []);
});
