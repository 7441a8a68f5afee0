import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { PolledFile } from '../../../../../common/system/storage/polled-file.ts';
import { tempDir } from '../../../../support/cleanup.ts';

test('a polled file may appear late, is read from its start, and is opened once', async (t) => {
  const path = join(await tempDir(t), 'file');
  const file = new PolledFile(path);
  t.after(() => file.close());
  assert.equal(file.read(), '');
  writeFileSync(path, 'first');
  assert.equal(file.read(), 'first');
  writeFileSync(path, 'next');
  rmSync(path);
  assert.equal(file.read(), 'next');
});
