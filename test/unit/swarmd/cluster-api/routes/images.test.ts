import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SwarmError } from '../../../../../common/base/errors.ts';
import {
  checkUnneeded,
  copiesWithoutTag,
} from '../../../../../swarmd/cluster-api/images/remove.ts';
import { nameToFetch, resolveImage } from '../../../../../swarmd/cluster-api/images/resolve.ts';
import { call, create } from '../calls.ts';
import { DISK_BYTES, testCluster } from '../cluster.ts';
import { facts, imageFacts, node } from '../facts.ts';

test('an image is copied to the node of a new container', async (t) => {
  const cluster = await testCluster(t);
  const { images } = cluster.worker.node.engine;
  cluster.manager.node.engine.images.made('team/app:v2');
  const body = { Image: 'team/app:v2', Env: ['constraint:node==host2'] };
  await call(cluster, 'POST', '/containers/create', body);
  const name = `team/app@sha256:${'3'.repeat(64)}`;
  assert.deepEqual(images.calls, [`pull ${name}`, `tag ${name} team/app v2`]);
  assert.equal((await create(cluster, 'b', 'constraint:node==host2')).status, 201);
  assert.equal(images.calls.length, 2, 'alpine was there');
});

test('a copy that is denied is reported as a missing image', async (t) => {
  const cluster = await testCluster(t);
  cluster.manager.node.engine.images.made('denied:latest');
  const body = { Image: 'denied', Env: ['constraint:node==host2'] };
  const { json, status } = await call(cluster, 'POST', '/containers/create', body);
  assert.equal(status, 404);
  assert.match(json.message, /^No such image: denied on host2: failed to copy it from host1: /);
  assert.match(json.message, /pull access denied/);
});

test('a tag resolves to the most recently tagged image', () => {
  const old = imageFacts('aa', { 'app:latest': 5, 'app:v1': 5 });
  const made = imageFacts('bb', { 'app:latest': 7 });
  const candidates = [
    { node: node('a'), facts: facts({ images: [old] }) },
    { node: node('b'), facts: facts({ images: [made] }) },
    { node: node('c'), error: 'node c is down' },
  ];
  const called = (reference: string) => resolveImage(reference, candidates)?.image;
  assert.equal(called('app'), made);
  assert.equal(called('app:latest'), made);
  assert.equal(called('app:v1'), old);
  assert.equal(called('aaaaaaaaaaaa'), old);
  assert.equal(called('other'), undefined);
});

test('nodes fetch an image by its digest, and by the name that a container has for it', () => {
  const image = imageFacts('ab', { 'host:5000/app:v1': 1 });
  const name = `host:5000/app@${image.manifest}`;
  const tag = { repo: 'host:5000/app', tag: 'v1' };
  assert.deepEqual(nameToFetch(image, 'host:5000/app:v1'), { name, tag });
  assert.deepEqual(nameToFetch(image, 'abababababab'), { name });
  const pinned = `app@sha256:${'1'.repeat(64)}`;
  assert.deepEqual(nameToFetch(image, pinned), { name: pinned });
  const nameless = imageFacts('ab', {});
  assert.deepEqual(nameToFetch(nameless, 'abababababab'), { name: `sha256@${image.manifest}` });
});

test('images are saved from the node that has them all', async (t) => {
  const cluster = await testCluster(t);
  cluster.manager.node.engine.images.made('one:latest');
  cluster.worker.node.engine.images.made('two:latest');
  const save = (...names: string[]) =>
    call(cluster, 'GET', `/images/get?${names.map((name) => `names=${name}`).join('&')}`);
  assert.equal((await save('alpine', 'two')).status, 200);
  const { json, status } = await save('one', 'two');
  assert.equal(status, 409);
  assert.match(json.message, /no node has all of these images: one on host1; two on host2/);
  const search = await call(cluster, 'GET', '/images/search?term=x');
  assert.equal(search.json.message, 'searching a registry is not supported');
});

test('an error that all nodes return is reported once', async (t) => {
  const cluster = await testCluster(t);
  const { json, status } = await call(cluster, 'POST', '/images/create?fromImage=denied&tag=1');
  assert.deepEqual([status, json.message], [404, 'pull access denied']);
});

test('an image that one node refuses to remove is removed from none', async (t) => {
  const cluster = await testCluster(t);
  await create(cluster, 'user', 'constraint:node==host2');
  const { images } = cluster.worker.node.engine;
  const remove = images.remove.bind(images);
  images.remove = async () => {
    throw new SwarmError('SWM_CONFLICT', 'a container has it');
  };
  const removal = () => call(cluster, 'DELETE', '/images/alpine');
  const asked = t.mock.method(cluster.manager.node.engine.images, 'remove');
  assert.equal((await removal()).status, 409);
  assert.equal(asked.mock.callCount(), 0);
  images.remove = remove;
  assert.deepEqual((await removal()).json, [{ Untagged: 'alpine' }]);
  assert.equal(asked.mock.callCount(), 1);
});

test('a service gets the image that its tag stands for now', async (t) => {
  const cluster = await testCluster(t);
  const engines = [cluster.manager, cluster.worker].map(({ node }) => node.engine.images);
  for (const [i, images] of engines.entries()) {
    images.made('app:latest', { id: `sha256:${String(i).repeat(64)}`, at: i });
  }
  const asked = engines.map((images) => t.mock.method(images, 'distribution'));
  assert.equal((await call(cluster, 'GET', '/distribution/app/json')).status, 200);
  assert.deepEqual(
    asked.map(({ mock }) => mock.callCount()),
    [0, 1],
  );
});

test('a full disk is reported as such, not as a missing image', async (t) => {
  const cluster = await testCluster(t);
  const { images } = cluster.manager.node.engine;
  images.made('big:latest');
  // Too large for a replica, but still attempted for a container.
  Object.assign(await images.inspect('big'), { size: DISK_BYTES + 1 });
  const body = { Image: 'big', Env: ['constraint:node==host2'] };
  const full = () => Promise.reject(new SwarmError('SWM_RESOURCE_EXHAUSTED', 'no space left'));
  t.mock.method(cluster.worker.node.engine.images, 'pull', full);
  const { json, status } = await call(cluster, 'POST', '/containers/create', body);
  assert.equal(status, 503);
  assert.match(json.message, /^host2 failed to copy image big from host1: no space left/);
});

test('untagged task copies are removed with the last tag, unless a service references them', async (t) => {
  const cluster = await testCluster(t);
  const digest = `app@sha256:${'3'.repeat(64)}`;
  const id = `sha256:${'4'.repeat(64)}`;
  cluster.manager.node.engine.images.made('app:latest', { id });
  const { images } = cluster.worker.node.engine;
  images.made(digest, { id });
  const asked = t.mock.method(images, 'remove', async () => [{ Deleted: id }]);
  const { json } = await call(cluster, 'DELETE', '/images/app');
  assert.deepEqual(
    asked.mock.calls.map((one) => one.arguments.at(0)),
    [digest],
  );
  assert.deepEqual(json, [{ Untagged: 'app' }], 'these engines keep what they are to remove');

  const having = (name: string, ...names: string[]) => {
    return { node: node(name), facts: facts({ images: [{ ...imageFacts('aa', {}), names }] }) };
  };
  const both = [having('a', 'app:latest'), having('b', digest)];
  assert.equal(copiesWithoutTag('app', both, []).length, 1);
  assert.deepEqual(copiesWithoutTag('app', both, [digest]), []);
  assert.deepEqual(copiesWithoutTag('app', [...both, having('c', 'app:v1')], []), []);
  assert.deepEqual(copiesWithoutTag('other', both, []), []);
});

test("a stopped service's built image is not removed, but a further tag of it is", () => {
  const builds = [{ service: 'web', names: ['web:1'] }];
  const removal =
    (name: string, ...RepoTags: string[]) =>
    () =>
      checkUnneeded(name, [{ RepoTags, RepoDigests: [] }], builds);
  assert.throws(removal('web:1', 'web:1'), /current image of service web/);
  assert.throws(removal('4f2a91c0', 'web:1', 'web:latest'), /current image/);
  assert.doesNotThrow(removal('web', 'web:1', 'web:latest'));
  assert.doesNotThrow(removal('web:0', 'web:0'));
});
