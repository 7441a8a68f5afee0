import assert from 'node:assert/strict';
import { test } from 'node:test';
import { uploadRepository } from '../../../../../common/docker/images/uploaded-images.ts';
import { serviceSpec, upgradeNodes, user, world } from './world.ts';

test("a deployer names its own stack's uploads, and learns no diff ID", async (t) => {
  const { actAs, manager, send } = await world(t);
  const layers = async () =>
    JSON.parse((await send('cluster', 'GET', '/images/alpine/json')).text).RootFS.Layers;
  actAs(user('admin'));
  const [diffId] = await layers();
  assert.match(diffId, /^sha256:/);
  actAs(user('deployer'));
  const create = (owner: string) => {
    const Image = `${uploadRepository(owner)}:tag@sha256:${'1'.repeat(64)}`;
    return send('node', 'POST', '/services/create', serviceSpec('a', 'new', { Image }));
  };
  for (const owner of ['b', 'A'])
    assert.match((await create(owner)).text, /permission denied.*was uploaded for stack/);
  assert.match((await create('a')).text, /an uploaded image requires feature level 3/);
  await upgradeNodes(manager);
  assert.equal((await create('a')).status, 201);
  assert.notEqual((await layers())?.[0], diffId);
});
