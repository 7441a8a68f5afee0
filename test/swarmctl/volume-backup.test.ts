import assert from 'node:assert/strict';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { tempDir } from '../support/cleanup.ts';
import { FakeEngine } from './fake-engine.ts';
import { run } from './run.ts';

test('a backup that breaks off blames the stream, not the output file', async (t) => {
  const engine = await FakeEngine.start();
  t.after(() => engine.stop());
  const dir = await tempDir(t);
  const headers = { 'content-length': '1024', connection: 'close' };
  engine.serve({ 'GET /volume-archive': { headers, body: 'a part' } });
  const { code, stderr } = await run(engine, ['volume', 'backup', 'data', '-o', join(dir, 'tar')]);
  assert.match(stderr, /the backup is incomplete .*log of swarmd on the volume's node/);
  assert.deepEqual([code, await readdir(dir)], [1, []]);
});
