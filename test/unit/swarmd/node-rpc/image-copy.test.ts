import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DISK_BYTES, testCluster, WORKER_ID } from '../cluster-api/cluster.ts';

const reference = 'busybox:1.36';
const { signal } = new AbortController();

test('a manager replicates an image to a worker, or gets its error', async (t) => {
  const { api, cut, worker } = await testCluster(t);
  const images = worker.node.engine.images;
  const count = async () => (await images.list()).length;
  const before = await count();
  await api.copyImage(WORKER_ID, { reference, bytes: DISK_BYTES }, signal);
  assert.equal(await count(), before + 1);
  const large = { reference, bytes: DISK_BYTES + 1 };
  await assert.rejects(api.copyImage(WORKER_ID, large, signal), /not enough disk space/);
  cut();
  await assert.rejects(api.copyImage(WORKER_ID, { reference, bytes: 1 }, signal), /is unreachable/);
});
