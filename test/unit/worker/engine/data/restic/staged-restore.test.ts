import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { writeManifest } from '../../../../../../worker/engine/data/restic/manifest.ts';
import { eventually } from '../../../../../support/eventually.ts';
import { OPTIONS, restoreJob, rig, signal, targetAt } from './rig.ts';

const NAMES = ['db', 'wal'];

/** Two volumes with data, and a repository whose backups hold their own IDs. */
async function setUp(t: TestContext) {
  const node = await rig(t);
  for (const name of NAMES) await node.write(name, `old ${name}`);
  const backups = NAMES.map((volume) => ({
    id: `new ${volume}`,
    volume,
    isWhole: true,
    bytes: 1,
    diskBytes: 1,
    entries: 1,
  }));
  const restore = t.mock.fn(async (id: string, dir: string) => {
    fs.writeFileSync(join(dir, '_data/file'), id);
    await writeManifest(dir, { labels: {} });
  });
  t.mock.method(node.restic, 'open', async () => ({ catalog: async () => backups, restore }));
  const job = restoreJob(backups);
  const stage = (staged = job) => node.executor.stage(targetAt({}), staged, OPTIONS);
  return { ...node, job, restore, stage };
}

test('a restore keeps what it replaces, and installs once', async (t) => {
  const { executor, job, read, restore, stage, volumes, write } = await setUp(t);
  const { generation = 0, id } = volumes.stampOf('db') ?? {};
  const result = { kept: ['db-old', 'wal-old'] };
  await stage();
  assert.deepEqual(await executor.install(job, signal), result);
  await write('db', 'newer');
  await stage();
  assert.deepEqual(await executor.install(job, signal), result);
  assert.deepEqual([...NAMES, ...result.kept].map(read), ['newer', 'new wal', 'old db', 'old wal']);
  assert.equal(restore.mock.callCount(), 2);
  assert.equal(volumes.stampOf('db')?.id, id);
  assert.equal(volumes.stampOf('db')?.generation, generation + 1);
  assert.equal(volumes.stampOf('db-old')?.origin?.stack, 'shop');
});

for (const [at, name] of NAMES.entries()) {
  test(`an install that failed before the swap of ${name} is completed`, async (t) => {
    const { executor, job, read, stage, volumes } = await setUp(t);
    await stage();
    const { mock } = t.mock.method(volumes.stamps, 'restore');
    mock.mockImplementationOnce(() => Promise.reject(new Error('power loss')), at);
    await assert.rejects(executor.install(job, signal), /power loss/);
    await volumes.load();
    assert.equal(await executor.hasBegunInstall(job, signal), true);
    await stage();
    const { kept } = await executor.install(job, signal);
    assert.deepEqual([...NAMES, ...kept].map(read), ['new db', 'new wal', 'old db', 'old wal']);
  });
}

test('an obstacle at the last volume leaves the first unchanged', async (t) => {
  const { executor, job, read, stage, staging, volumes, write } = await setUp(t);
  const unkept = { ...job, volumes: job.volumes.map((volume) => ({ ...volume, keptAs: '' })) };
  await assert.rejects(stage(unkept), /volume db is not empty/);
  await stage();
  await assert.rejects(executor.install({ ...job, epoch: 0 }, signal), /a newer leader/);
  await volumes.acquire(['wal'], 'writer', signal);
  await assert.rejects(executor.install(job, signal), /wal is in use/);
  await volumes.release(['wal'], 'writer');
  await write('wal-old', 'unrelated');
  await assert.rejects(executor.install(job, signal), /wal-old already exists/);
  assert.equal(await executor.hasBegunInstall(job, signal), false);
  assert.deepEqual(NAMES.map(read), ['old db', 'old wal']);
  await executor.abandon(job, signal);
  await eventually(() => assert.deepEqual(fs.readdirSync(staging.dir), []));
});

test('a backup whose _data is no directory is refused', async (t) => {
  const { dataOf, restore, stage, staging } = await setUp(t);
  restore.mock.mockImplementation(async (_id, dir) => {
    fs.rmdirSync(join(dir, '_data'));
    fs.symlinkSync(dataOf('wal'), join(dir, '_data'));
  });
  await assert.rejects(stage(), /has no _data directory/);
  assert.deepEqual(fs.readdirSync(staging.dir), []);
});
