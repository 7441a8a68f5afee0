import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { DistributionInspect } from '../../../../../common/api/docker/distribution.ts';
import { SwarmError } from '../../../../../common/base/errors.ts';
import { Service, Task } from '../../../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../../../proto/gen/swarm/types.ts';
import { User } from '../../../../../proto/gen/swarm/users.ts';
import type { ImagesApi } from '../../../../../worker/engine/types.ts';
import { call } from '../calls.ts';
import { testCluster } from '../cluster.ts';

const digest = (version: number) => `sha256:${`${version}`.repeat(64)}`;
const stored = (version: number) => ({
  digest: digest(version),
  mediaType: '',
  size: 1,
  platforms: [],
});

async function inOutage(t: TestContext) {
  const cluster = await testCluster(t);
  const manager: ImagesApi = cluster.manager.node.engine.images;
  const worker: ImagesApi = cluster.worker.node.engine.images;
  manager.distribution = () => Promise.reject(new SwarmError('SWM_UNAVAILABLE', 'refused'));
  const lookUp = async () => {
    const { json } = await call(cluster, 'GET', '/distribution/app:1/json');
    const { Descriptor, NewerDigest, RegistryError } = json as Partial<DistributionInspect>;
    return [Descriptor?.digest, NewerDigest, RegistryError];
  };
  return { store: cluster.manager.control.store, manager, worker, lookUp };
}

test('a tag gets its latest version that any node has', async (t) => {
  const { manager, worker, lookUp } = await inOutage(t);
  manager.localVersions = async () => [
    { digest: digest(2), source: 'registry', seenAt: 2, image: undefined },
    { digest: digest(1), source: 'registry', seenAt: 1, image: stored(1) },
  ];
  assert.deepEqual(await lookUp(), [digest(1), digest(2), 'refused']);
  worker.localDistribution = async (name) => (name === `app@${digest(2)}` ? stored(2) : undefined);
  assert.deepEqual(await lookUp(), [digest(2), undefined, 'refused']);
});

test('an overdue lookup is awaited only if no node has the image', async (t) => {
  const { manager, worker, lookUp } = await inOutage(t);
  manager.distribution = async (_name, _auth, onOverdue) => {
    onOverdue?.(new Error('silent'));
    return stored(2);
  };
  assert.deepEqual(await lookUp(), [digest(2), undefined, undefined]);
  worker.localVersions = async () => [
    { digest: digest(1), source: 'pinned', seenAt: 1, image: stored(1) },
  ];
  assert.deepEqual(await lookUp(), [digest(1), undefined, 'silent']);
});

test("another deployer's task says nothing about a tag", async (t) => {
  const { store, lookUp } = await inOutage(t);
  await store.update((tx) => {
    const runtime = { $case: 'container' as const, container: { image: `app:1@${digest(1)}` } };
    const status = { state: TaskState.RUNNING };
    const spec = { annotations: { name: 'shop_web' } };
    tx.create('service', Service.fromPartial({ id: 's', spec, owner: { stack: 'shop' } }));
    tx.create('task', Task.fromPartial({ id: 't', serviceId: 's', spec: { runtime }, status }));
  });
  assert.equal((await lookUp())[0], digest(1));
  const spec = { annotations: { name: 'ci' }, role: 'deployer', stacks: ['shop'] };
  await store.update((tx) => tx.create('user', User.fromPartial({ id: 'u', spec })));
  assert.equal((await lookUp())[0], undefined);
});
