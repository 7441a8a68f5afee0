import assert from 'node:assert/strict';
import { test } from 'node:test';
import { serviceSpec, user, world } from './access/world.ts';

const PATH = '/stacks/a/limits';

test('admins change limits one by one; a deployer reads them and is bound by them', async (t) => {
  const { actAs, manager, root, send } = await world(t);
  await manager.control.store.update((tx) => {
    for (const node of [...tx.all('node')])
      tx.update('node', {
        ...node,
        description: node.description && { ...node.description, featureLevel: 3 },
      });
  });
  await root(PATH, { Replicas: 0, NanoCPUs: 1e9, Ports: ['81-89', '80'] });
  const { Warnings } = await root(PATH, { NanoCPUs: 'unlimited' });
  assert.match(Warnings.join(), /^stack a is over its limits with 1 replica:/);
  const { Spec, Version } = (await manager.call('GET', '/swarm')).json;
  await root(`/swarm/update?version=${Version.Index}`, Spec);

  actAs(user('deployer'));
  const [{ Limits, Use }] = JSON.parse((await send('cluster', 'GET', '/stack-limits')).text);
  assert.deepEqual([Limits, Use.Replicas], [{ Replicas: 0, Ports: ['80-89'] }, 1]);
  assert.equal((await send('cluster', 'POST', PATH, { Replicas: 9 })).status, 403);
  assert.equal((await send('cluster', 'DELETE', PATH)).status, 403);
  const create = () => send('cluster', 'POST', '/services/create', serviceSpec('a', 'more'));
  const { status, text } = await create();
  assert.equal(status, 403);
  assert.match(text, /limited to 0 replicas and uses 1 replica/);

  assert.equal((await manager.call('DELETE', PATH)).status, 204);
  assert.equal((await manager.call('DELETE', PATH)).status, 404);
  assert.equal((await create()).status, 201);
});

test('invalid limits are refused, and store nothing', async (t) => {
  const { manager } = await world(t);
  const ports = [['0'], ['9-8'], ['65536'], ['80/tcp'], '80', Array(33).fill('80')];
  const bodies = [
    {},
    { Replicas: 1, Memory: 1 },
    { Replicas: -1 },
    { NanoCPUs: 0.5 },
    { MemoryBytes: 2 ** 60 },
  ];
  for (const body of [...bodies, ...ports.map((Ports) => ({ Ports }))])
    assert.equal((await manager.call('POST', PATH, body)).status, 400, JSON.stringify(body));
  assert.equal((await manager.call('POST', '/stacks/a%20b/limits', { Replicas: 1 })).status, 400);
  assert.deepEqual((await manager.call('GET', '/stack-limits')).json, []);
});
