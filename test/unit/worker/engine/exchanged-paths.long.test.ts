import assert from 'node:assert/strict';
import { mkdir, mkdtemp, readdir, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { pack } from 'tar-stream';
import { copyTree } from '../../../../worker/engine/files/copy-tree.ts';
import { readTree } from '../../../../worker/engine/files/read-archive.ts';
import { writeTree } from '../../../../worker/engine/files/write-archive.ts';
import { HeldFile } from '../../../../worker/runtime/system/held-file.ts';
import { mkfifo } from '../../../../worker/runtime/system/libc.ts';
import { RootedFs } from '../../../../worker/runtime/system/rooted-fs.ts';
import { whileChanging } from './exchange.ts';
import { skipReason } from './harness.ts';

const FILES = Array.from({ length: 200 }, (_, index) => `file-${index}`);
const CANARY = 'of the host';
const OWN = 'of the container';
const OPTIONS = { noOverwriteDirNonDir: false };

/** A program in the container exchanges files while the daemon works on them. */
describe('paths that change meanwhile', { skip: skipReason }, () => {
  let outside: string;
  let inside: string;
  let dir: string;
  let link: string;
  let root: RootedFs;

  beforeEach(async () => {
    outside = await mkdtemp(join(tmpdir(), 'swarm-outside-'));
    inside = await mkdtemp(join(tmpdir(), 'swarm-inside-'));
    dir = join(inside, 'top', 'dir');
    link = join(inside, 'link');
    for (const name of FILES) await writeFile(join(outside, name), CANARY, { mode: 0o600 });
    await layOut();
    root = RootedFs.at(inside);
  });
  afterEach(async () => {
    root.close();
    await rm(inside, { recursive: true, force: true });
    await rm(outside, { recursive: true, force: true });
  });

  /** A directory in the container, and a link that is to take its place. */
  const layOut = async () => {
    await mkdir(dir, { recursive: true });
    await symlink(outside, link);
    for (const name of FILES) await writeFile(join(dir, name), OWN);
  };

  const assertUntouched = async () => {
    assert.deepEqual(new Set(await readdir(outside)), new Set(FILES));
    for (const name of FILES) {
      const { mode, size, uid } = await stat(join(outside, name));
      assert.deepEqual([mode & 0o7777, size, uid], [0o600, CANARY.length, 0]);
    }
  };

  it('are read inside of the container', async () => {
    let text = '';
    await whileChanging({ a: dir, b: link }, async () => {
      for (let round = 0; round < 20; round++) {
        // Fails while the link is there, as it leads to nothing in the container.
        for (const path of ['/top', '/top/dir/']) text += await read(root, path).catch(() => '');
      }
    });
    assert.ok(text.includes(OWN));
    assert.ok(!text.includes(CANARY));
  });

  it('may become pipes, which nobody waits for', async () => {
    const pipe = join(inside, 'pipe');
    mkfifo(pipe, 0o600);
    await whileChanging({ a: join(dir, 'file-0'), b: pipe }, async () => {
      for (let round = 0; round < 200; round++) {
        await read(root, '/top/dir/file-0').catch(() => '');
        await root.readText('/top/dir/file-0', 100);
      }
    });
  });

  it('are written to inside of the container', async () => {
    const file = join(dir, 'file-0');
    await whileChanging({ a: file, link: join(outside, 'file-0') }, async () => {
      for (let round = 0; round < 300; round++) {
        const tar = packed({ name: 'file-0', mode: 0o666, uid: 7 });
        // Fails when a link came before the file could be made.
        await writeTree(root, '/top/dir', tar, OPTIONS).catch(() => {});
      }
    });
    await assertUntouched();
  });

  it('are removed inside of the container', async () => {
    for (let round = 0; round < 10; round++) {
      await whileChanging({ a: dir, b: link }, async () => {
        await writeTree(root, '/top', packed({ name: 'dir' }), OPTIONS).catch(() => {});
      });
      await assertUntouched();
      for (const path of [dir, link]) await rm(path, { recursive: true, force: true });
      await layOut();
    }
  });

  it('are filled inside of a volume', async () => {
    const volume = join(inside, 'volume');
    await mkdir(volume);
    const [from, to] = [root.directory('/top'), HeldFile.at(volume)];
    await whileChanging({ a: join(volume, 'dir'), b: link }, () => copyTree(from, to));
    from.close();
    to.close();
    await assertUntouched();
  });
});

async function read(root: RootedFs, path: string): Promise<string> {
  const chunks: Buffer[] = [];
  for await (const chunk of readTree(root, path)) chunks.push(chunk);
  return Buffer.concat(chunks).toString('latin1');
}

function packed(header: { name: string; mode?: number; uid?: number }): AsyncIterable<Buffer> {
  const tar = pack();
  tar.entry(header, 'new');
  tar.finalize();
  return tar as unknown as AsyncIterable<Buffer>;
}
