import assert from 'node:assert/strict';
import { chmod, chown, lchown, mkdir, stat, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { makePrivateDirectory } from '../../../../worker/engine/private-directory.ts';
import { tempDir } from '../../../support/cleanup.ts';

const modeOf = async (path: string) => ((await stat(path)).mode & 0o777).toString(8);

test('an existing directory is made private, including symlink targets', async (t) => {
  const dir = await tempDir(t);
  const [state, elsewhere] = [join(dir, 'state'), join(dir, 'elsewhere')];
  for (const path of [state, elsewhere, join(state, 'db')]) {
    await mkdir(path);
    await chmod(path, 0o777);
  }
  await symlink(elsewhere, join(state, 'volumes'));
  await writeFile(join(state, 'key'), '', { mode: 0o644 });
  await makePrivateDirectory(state, 0o710);
  const found = [state, join(state, 'db'), elsewhere, join(state, 'key')].map(modeOf);
  assert.deepEqual(await Promise.all(found), ['710', '700', '700', '600']);
});

const skip = process.getuid?.() === 0 ? false : 'needs root, to give files away';

test('what belongs to somebody else is refused', { skip }, async (t) => {
  const dir = await tempDir(t);
  const refused = (path: string) =>
    assert.rejects(makePrivateDirectory(dir, 0o710), {
      code: 'SWM_FAILED_PRECONDITION',
      message: new RegExp(`^${path} is owned by user 1234,`),
    });
  await symlink('/', join(dir, 'link'));
  await lchown(join(dir, 'link'), 1234, 0);
  const before = await modeOf('/');
  await refused(join(dir, 'link'));
  assert.equal(await modeOf('/'), before);
  await chown(dir, 1234, 0);
  await refused(dir);
});
