import assert from 'node:assert/strict';
import {
  chmod,
  chown,
  link,
  lstat,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  readlink,
  rm,
  symlink,
  utimes,
  writeFile,
} from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import koffi from 'koffi';
import { copyTree } from '../../../../../worker/engine/files/copy-tree.ts';
import { HeldFile } from '../../../../../worker/runtime/system/held-file.ts';
import { mkfifo, mknod } from '../../../../../worker/runtime/system/libc.ts';
import { skipReason } from '../harness.ts';

const ATTRIBUTE = 'trusted.test';
const program = koffi.load(null as unknown as string);
const setxattr = program.func(
  'int setxattr(const char *path, const char *name, const char *value, size_t bytes, int flags)',
);
const getxattr = program.func(
  'long getxattr(const char *path, const char *name, void *value, size_t bytes)',
);

it('a copy has all that its original had', { skip: skipReason }, async () => {
  const top = await mkdtemp(join(tmpdir(), 'swarm-copy-'));
  const [from, to] = [join(top, 'from'), join(top, 'to')];
  try {
    await mkdir(join(from, 'dir'), { recursive: true });
    await mkdir(to);
    await writeFile(join(from, 'dir', 'file'), 'content');
    await chown(join(from, 'dir', 'file'), 5, 6);
    await chmod(join(from, 'dir', 'file'), 0o4751);
    assert.equal(setxattr(join(from, 'dir', 'file'), ATTRIBUTE, 'value', 5, 0), 0);
    await link(join(from, 'dir', 'file'), join(from, 'second'));
    await symlink('/nowhere', join(from, 'link'));
    mkfifo(join(from, 'pipe'), 0o640);
    mknod(join(from, 'zero'), 0o020666, { major: 1, minor: 5 });
    const notText = Buffer.concat([Buffer.from(`${from}/caf`), Buffer.from([0xe9])]);
    await writeFile(notText, '');
    await chown(from, 7, 8);
    await utimes(join(from, 'dir'), 1, 1);

    const held = [HeldFile.at(from), HeldFile.at(to)] as const;
    await copyTree(...held);
    for (const one of held) one.close();

    assert.deepEqual(await tree(to), await tree(from));
    assert.equal(await readFile(join(to, 'dir', 'file'), 'utf8'), 'content');
    assert.equal(await readlink(join(to, 'link')), '/nowhere');
    const ids = [join(to, 'dir', 'file'), join(to, 'second')].map(
      async (p) => (await lstat(p)).ino,
    );
    assert.equal(await ids[0], await ids[1]);
    assert.equal(Number(getxattr(join(to, 'second'), ATTRIBUTE, Buffer.alloc(5), 5)), 5);
  } finally {
    await rm(top, { recursive: true, force: true });
  }
});

/** What is told of a directory and all below it. */
async function tree(path: string): Promise<unknown[]> {
  const names = await readdir(path, { encoding: 'latin1', recursive: true });
  return Promise.all(
    ['.', ...names.sort()].map(async (name) => {
      const { gid, mode, nlink, rdev, size, mtimeMs, uid } = await lstat(
        Buffer.from(`${path}/${name}`, 'latin1'),
      );
      return [name, mode, uid, gid, nlink, rdev, size, mtimeMs === 1000];
    }),
  );
}
