import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { CopyProgress, Transfer } from '../../../../../../manager/index.ts';
import { copierOf, volumeNode } from './nodes.ts';
import { AS_ROOT, awaitNextCtime, snapshot } from './trees.ts';

const { signal } = new AbortController();
const there: Transfer = { id: 'there', volume: 'data', fromNodeId: 'a', toNodeId: 'b', epoch: 1 };
const back: Transfer = { ...there, id: 'back', fromNodeId: 'b', toNodeId: 'a' };

async function setUp(t: TestContext) {
  const [a, b] = [await volumeNode(t), await volumeNode(t)];
  const { mountpoint } = await a.volumes.create({ name: 'data', labels: { tier: 'db' } });
  writeFileSync(join(mountpoint, 'file'), 'first');
  const copier = copierOf({ a, b });
  const progress: CopyProgress[] = [];
  const copy = (transfer: Transfer, isFinal: boolean) =>
    copier.copy(transfer, { isFinal, signal, onProgress: (one) => progress.push(one) });
  return { a, b, copier, copy, progress, source: mountpoint };
}

test('a volume moves, and returns over its unchanged old copy only', AS_ROOT, async (t) => {
  const { b, copier, copy, progress, source } = await setUp(t);
  await copy(there, true);
  assert.equal(progress.at(-1)?.files, 1);
  await copier.install(there, signal);
  await copier.install(there, signal);
  const { labels, mountpoint } = b.volumes.inspect('data');
  assert.deepEqual(labels, { tier: 'db' });
  assert.deepEqual(snapshot(mountpoint), snapshot(source));

  writeFileSync(join(mountpoint, 'file'), 'second');
  await copier.check(back, signal);
  await copy(back, true);
  writeFileSync(join(source, 'file'), 'diverged');
  await assert.rejects(copier.install(back, signal), /node a: .* data of its own/);
  assert.equal(readFileSync(join(source, 'file'), 'utf8'), 'diverged');
});

test('a discarded copy is gone, and a former leader cannot bring it back', AS_ROOT, async (t) => {
  const { a, b, copier, copy } = await setUp(t);
  await a.volumes.acquire(['data'], 'container', signal);
  await copy(there, false);
  await assert.rejects(copier.install(there, signal), /no complete copy/);
  await assert.rejects(copy(there, true), { code: 'SWM_CONFLICT', message: /node a: .* in use/ });
  await a.volumes.release(['data'], 'container');
  await copy(there, true);
  await copier.install(there, signal);
  await copier.discard({ ...there, epoch: 2 }, signal);
  assert.equal(b.volumes.has('data'), false);
  await assert.rejects(copy(there, true), /newer leader/);
});

test('a move that a recovered swarm repeats spares the copy in use since', AS_ROOT, async (t) => {
  const { b, copier, copy } = await setUp(t);
  await copy(there, true);
  await copier.install(there, signal);
  const { mountpoint } = b.volumes.inspect('data');
  const file = join(mountpoint, 'file');
  awaitNextCtime(dirname(mountpoint));
  writeFileSync(file, 'newer');
  await copy(there, true);
  await copier.install(there, signal);
  assert.equal(readFileSync(file, 'utf8'), 'newer');
  await assert.rejects(copier.discard(there, signal), /was modified after/);
  assert.equal(readFileSync(file, 'utf8'), 'newer');
});

test('a target refuses a volume that does not fit or would replace data', AS_ROOT, async (t) => {
  const { a, b, copier } = await setUp(t);
  const huge = { bytes: 2 ** 60, files: 1, transfers: [] };
  await assert.rejects(b.transfers.admit(there, huge, signal), /not enough disk space/);
  await assert.rejects(copier.check(back, signal), { code: 'SWM_NOT_FOUND' });
  await a.volumes.create({ name: 'nfs', options: { type: 'nfs', device: ':/export' } });
  await assert.rejects(copier.check({ ...there, volume: 'nfs' }, signal), /mounted from/);
  writeFileSync(join((await b.volumes.create({ name: 'data' })).mountpoint, 'own'), '');
  await assert.rejects(copier.check(there, signal), /data of its own/);
});

test('a container that starts while a volume is locked waits', async (t) => {
  const { volumes } = await volumeNode(t);
  await volumes.create({ name: 'data' });
  const order: string[] = [];
  let started: Promise<unknown> | undefined;
  await volumes.whileUnused('data', async () => {
    await Promise.resolve();
    started = volumes.acquire(['data'], 'container', signal).then(() => order.push('start'));
    await assert.rejects(volumes.remove('data', false), /in use/);
    order.push('unlock');
  });
  await started;
  assert.deepEqual(order, ['unlock', 'start']);
});
