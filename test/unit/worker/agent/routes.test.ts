import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SwarmError } from '../../../../common/base/errors.ts';
import { removedFromSwarm } from '../../../../common/cluster/removed-node.ts';
import { parseRoutes } from '../../../../common/edge/routes/parse.ts';
import { Service } from '../../../../proto/gen/swarm/objects.ts';
import { NodeDescription } from '../../../../proto/gen/swarm/types.ts';
import { AgentWorld } from './harness.ts';

test('a removed node discards its routes, and gets them back if a recovery readmits it', async () => {
  const world = await AgentWorld.start();
  const engine = { engineVersion: '0.3.0' };
  world.agent.describe(NodeDescription.fromPartial({ featureLevel: 3, engine }));
  const spec = { annotations: { name: 'web' }, routing: { routes: parseRoutes('a.test:80') } };
  await world.manager.store.update((tx) =>
    tx.create('service', Service.fromPartial({ id: 'web', spec })),
  );
  const hostsAfter = async (refusal?: Error): Promise<number | undefined> => {
    world.mendLine();
    await world.run(10_000);
    if (refusal) world.cutLine(refusal);
    await world.run(10_000);
    return world.routes?.hosts.size;
  };
  assert.equal(await hostsAfter(new SwarmError('SWM_PERMISSION_DENIED', 'another cause')), 1);
  assert.equal(await hostsAfter(removedFromSwarm('n1')), undefined);
  assert.equal(await hostsAfter(), 1);
});
