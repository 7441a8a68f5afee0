import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { mkdtemp, readdir, rmdir, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import { removeTree } from '../../../../worker/engine/files/tree/remove-tree.ts';
import { HeldFile } from '../../../../worker/runtime/system/held-file.ts';
import { skipReason } from './harness.ts';

it('no depth keeps a tree from being removed', { skip: skipReason }, async () => {
  const top = await mkdtemp(join(tmpdir(), 'swarm-deep-'));
  let deepest = HeldFile.at(top);
  // Deeper than a path can name.
  for (let depth = 0; depth < 2100; depth++) {
    mkdirSync(deepest.child('d'));
    const next = HeldFile.at(`${deepest.path}/d`);
    deepest.close();
    deepest = next;
  }
  await writeFile(deepest.child('file'), '');
  deepest.close();
  const dir = HeldFile.at(top);
  await removeTree(dir, 'd');
  await removeTree(dir, 'nothing');
  dir.close();
  assert.deepEqual(await readdir(top), []);
  await rmdir(top);
});
