import assert from 'node:assert/strict';
import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { endMarker, fileEntry, headersOf, packBytes } from '../../../common/formats/tar/writer.ts';
import { tempDir } from '../../support/cleanup.ts';
import { FakeEngine } from './fake-engine.ts';
import { run } from './run.ts';
import { crashingSlot } from './slot-routes.ts';

test('an export that breaks off blames the stream, not the output file', async (t) => {
  const engine = await FakeEngine.start();
  t.after(() => engine.stop());
  const dir = await tempDir(t);
  const headers = { 'content-length': '1024', connection: 'close' };
  engine.serve({ 'GET /volume-archive': { headers, body: 'a part' } });
  const { code, stderr } = await run(engine, ['volume', 'export', 'data', '-o', join(dir, 'tar')]);
  assert.match(stderr, /the archive is incomplete .*log of swarmd on the volume's node/);
  assert.deepEqual([code, await readdir(dir)], [1, []]);
});

test('an export warns of a volume without files', async (t) => {
  const engine = await FakeEngine.start();
  t.after(() => engine.stop());
  const file = join(await tempDir(t), 'tar');
  const directory = headersOf({ ...fileEntry('sub', 0), type: 'directory' });
  for (const [members, expected] of [
    [[], /^WARNING: volume data has no files/],
    [[directory], /^WARNING: volume data has no files/],
    [[directory, packBytes('sub/a', '')], /^$/],
  ] as const) {
    engine.serve({ 'GET /volume-archive': { body: Buffer.concat([...members, endMarker()]) } });
    for (const flags of [[], ['-f', '-o', file]]) {
      const { code, stderr } = await run(engine, ['volume', 'export', 'data', ...flags]);
      assert.match(stderr, expected);
      assert.equal(code, 0);
    }
  }
});

for (const name of ['import', 'restore']) {
  test(`volume ${name} names the kept volume, and how to remove it`, async (t) => {
    const engine = await FakeEngine.start();
    t.after(() => engine.stop());
    const tar = join(await tempDir(t), 'tar');
    await writeFile(tar, 'an archive');
    const json = { Name: 'a/data', Owners: [], Warnings: [], KeptAs: 'data.replaced-1' };
    engine.serve({ 'PUT /volume-archive': { json } });
    const { code, stdout } = await run(engine, ['volume', name, '-f', '-i', tar, 'data']);
    assert.deepEqual(stdout.trim().split('\n'), [
      'Imported a/data.',
      'The replaced files are kept as volume a/data.replaced-1.',
      'To go back: swarmctl volume export a/data.replaced-1 | swarmctl volume import --force --stop a/data',
      'To remove it: swarmctl volume kept --remove a/data.replaced-1',
      'To list all such copies: swarmctl volume kept',
    ]);
    assert.equal(code, 0);
  });
}

test('an import fails if the task that it stopped does not run again', async (t) => {
  const engine = await FakeEngine.start();
  t.after(() => engine.stop());
  const tar = join(await tempDir(t), 'tar');
  await writeFile(tar, 'an archive');
  const json = { Name: 'a/data', Owners: ['db.1'], Warnings: [] };
  engine.serve({ 'PUT /volume-archive': { json }, ...crashingSlot() });
  const args = ['volume', 'import', '--stop', '-i', tar, 'data'];
  const { code, stderr } = await run(engine, args);
  assert.match(stderr, /the data is imported, but db\.1 keeps failing/);
  assert.deepEqual([code, (await run(engine, [...args, '--detach'])).code], [1, 0]);
});

test('the help lists only the new names', async (t) => {
  const engine = await FakeEngine.start();
  t.after(() => engine.stop());
  const { stdout } = await run(engine, ['volume', '--help']);
  assert.deepEqual(stdout.match(/(?<=^ {2})(export|import|backup|restore)\S*/gm), [
    'export',
    'import',
  ]);
});
