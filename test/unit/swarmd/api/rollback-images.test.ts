import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SwarmError } from '../../../../common/base/errors.ts';
import { peerImages } from '../../../../swarmd/cluster-api/images/peer-images.ts';
import type { ClusterCall } from '../../../../swarmd/node-rpc/cluster-call.ts';
import { apiBench, setLevel } from './bench.ts';

const VERSION = `1dadebc1a1ea@sha256:${'a'.repeat(64)}`;

/** Stack `b` with one revision for each image. The other node answers with `status`, or is unreachable. */
async function deployed(status: number | undefined, ...images: string[]) {
  const askAll = async () =>
    status ? { answers: [{ status }], unreachable: [] } : { answers: [], unreachable: [{}] };
  const bench = await apiBench({
    peerImages: () => peerImages({ askAll } as unknown as ClusterCall, []),
  });
  const { call, node } = bench;
  await setLevel(bench, 5);
  for (const [index, Image] of images.entries()) {
    const Spec = { Name: 'b_w', TaskTemplate: { ContainerSpec: { Image, Env: [`N=${index}`] } } };
    const deploy = await call('POST', '/stacks/b/deploy', {
      Force: true,
      Spec: { Services: [{ Key: 'w', Spec }] },
    });
    assert.equal(deploy.status, 200, deploy.text);
  }
  const rollBack = (DryRun = false) => call('POST', '/stacks/b/rollback', { Revision: 1, DryRun });
  return { call, images: node.engine.images, rollBack };
}

test('a rollback to a built image that no node has is refused, and changes nothing', async () => {
  for (const name of ['b-w', 'uploads.swarm.internal/b']) {
    const { call, rollBack } = await deployed(404, `${name}:${VERSION}`, 'new');
    for (const isDryRun of [true, false]) {
      const { json } = await rollBack(isDryRun);
      assert.equal(json.code, 'SWM_FAILED_PRECONDITION');
      assert.match(json.message, /revision 1: no node has .*:1dadebc1a1ea.*--build/s);
    }
    assert.equal((await call('GET', '/stacks/b/revisions')).json.length, 2);
  }
});

test('an image that any node has, or that a registry supplies, passes', async (t) => {
  const own = await deployed(404, `b-w:${VERSION}`, 'new');
  t.mock.method(own.images, 'localDistribution', async () => ({}));
  const untagged = await deployed(404, `b-w:${VERSION}`, 'new');
  t.mock.method(untagged.images, 'holders', async () => ['worker']);
  const onPeer = await deployed(200, `b-w:${VERSION}`, 'new');
  const pushed = await deployed(404, `registry.invalid/w:${VERSION}`, 'new');
  for (const { rollBack } of [own, untagged, onPeer, pushed])
    assert.deepEqual((await rollBack()).json.Warnings, []);
});

test('an unreachable node causes only a warning', async () => {
  const { rollBack } = await deployed(undefined, `b-w:${VERSION}`, 'new');
  assert.match((await rollBack()).json.Warnings.join(), /no reachable node has image b-w:/);
});

test('a registry blocks a rollback only if it says that it lacks the image', async (t) => {
  const { images, rollBack } = await deployed(404, `registry.invalid/w:${VERSION}`, 'new');
  let error = new SwarmError('SWM_NOT_FOUND', 'manifest unknown');
  t.mock.method(images, 'distribution', () => Promise.reject(error));
  assert.equal((await rollBack()).json.code, 'SWM_FAILED_PRECONDITION');
  error = new SwarmError('SWM_UNAVAILABLE', 'connection refused');
  assert.equal((await rollBack()).status, 200);
});
