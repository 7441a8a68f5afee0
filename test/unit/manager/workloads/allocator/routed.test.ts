import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ROUTE_CONFIG_ID } from '../../../../../manager/model/routes/config.ts';
import { serviceGrant } from '../../../../../manager/nodes/dispatcher/assignments/grants.ts';
import { allocateTask } from '../../../../../manager/workloads/allocator/task.ts';
import { Task } from '../../../../../proto/gen/swarm/objects.ts';
import { RouteConfig } from '../../../../../proto/gen/swarm/routes.ts';
import { localStore } from '../../../../support/local-store.ts';
import { World } from './world.ts';

const routed = { ports: [80, 8080] };
const allocate = (world: World): Promise<Task> =>
  world.store.update((tx) => allocateTask(tx, Task.fromPartial({ id: 't', serviceId: 'web' })));

test('routes need the ingress network, but no VIP on it', async () => {
  const world = new World(localStore().store);
  await assert.rejects(world.service('web', [], { routed }), /no ingress network/);
  await world.ingress();
  assert.deepEqual((await world.service('web', [], { routed })).endpoint?.virtualIps, []);
  assert.deepEqual(
    (await allocate(world)).networks.map(({ network }) => network?.id),
    ['ingress'],
  );
});

test('a routed port with a published number is granted an unused alias', async () => {
  const world = new World(localStore().store);
  await world.ingress();
  const ports = [8080, 65_535].map((publishedPort) => ({ publishedPort, targetPort: 80 }));
  await world.service('web', [], { routed, ports });
  const task = await allocate(world);
  // The task keeps its rules, whatever becomes of the service's ports.
  assert.deepEqual(serviceGrant(task, undefined, task.networks[0]!).routedPorts, [
    { targetPort: 80, dialPort: 80 },
    { targetPort: 8080, dialPort: 65_534 },
  ]);
});

test('dynamic ports skip the entry ports', async () => {
  const world = new World(localStore().store);
  await world.ingress();
  const spec = { listeners: { httpPort: 30_000, httpsPort: 30_001 } };
  await world.store.update((tx) =>
    tx.create('routeConfig', RouteConfig.fromPartial({ id: ROUTE_CONFIG_ID, spec })),
  );
  const { endpoint } = await world.service('web', [], { ports: [{ targetPort: 80 }] });
  assert.equal(endpoint?.ports[0]?.publishedPort, 30_002);
});
