import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { packTree } from '../../../../swarmctl/base/pack-tree.ts';
import { unpackTree } from '../../../../swarmctl/container/copy/unpack-tree.ts';
import { readTree, readWhole } from '../../../../worker/engine/files/read-archive.ts';
import { writeTree } from '../../../../worker/engine/files/write-archive.ts';
import { RootedFs } from '../../../../worker/runtime/system/rooted-fs.ts';
import { AS_ROOT, MIB, plantTree, scratch, snapshot } from './data/transfer/trees.ts';

const GNU = [
  '--numeric-owner',
  '--xattrs',
  '--xattrs-include=security.capability',
  '--warning=none',
];
const bytes = (path: string) => Buffer.from(path, 'latin1');

function planted(t: TestContext): string {
  const dir = scratch(t);
  plantTree(dir);
  fs.truncateSync(join(dir, 'sparse'), 4 * MIB);
  for (const name of ['a\xe4', 'a\xf6']) {
    fs.mkdirSync(bytes(join(dir, name)));
    fs.writeFileSync(bytes(join(dir, name, name)), name);
    fs.linkSync(bytes(join(dir, name, name)), bytes(join(dir, `hard-${name}`)));
    fs.symlinkSync(bytes(name), bytes(join(dir, `soft-${name}`)));
  }
  return dir;
}

/** What Docker keeps of the files below `dir`. */
function kept(dir: string) {
  return Object.entries(snapshot(dir))
    .slice(1)
    .map(([path, found]) => {
      const { mtimeNs, xattrs, ...rest } = found as { mtimeNs: bigint; xattrs: [string, string][] };
      const seconds = Math.floor(Number(mtimeNs / 1_000_000n) / 1_000);
      return { ...rest, path, seconds, capability: new Map(xattrs).get('security.capability') };
    });
}

function rootAt(t: TestContext, dir: string): RootedFs {
  const root = RootedFs.at(dir);
  t.after(() => root.close());
  return root;
}

const gnuTar = (dir: string) =>
  Readable.from([execFileSync('tar', ['-cS', '--format=posix', ...GNU, '-C', dir, '.'])]);

const PACKERS: Record<string, (t: TestContext, dir: string) => AsyncIterable<Buffer>> = {
  export: (t, dir) => readWhole(rootAt(t, dir)),
  'the daemon’s cp': (t, dir) => readTree(rootAt(t, dir), '/.'),
  swarmctl: (_, dir) => packTree(dir, { name: '.', followLink: false, keepOwner: true }),
};

for (const [name, pack] of Object.entries(PACKERS)) {
  test(`GNU tar restores the archive of ${name}`, AS_ROOT, async (t) => {
    const [source, copy] = [planted(t), scratch(t)];
    execFileSync('tar', ['-xp', ...GNU, '-C', copy], { input: await buffer(pack(t, source)) });
    assert.deepEqual(kept(copy), kept(source));
  });
}

test('the daemon restores the archive of GNU tar', AS_ROOT, async (t) => {
  const [source, copy] = [planted(t), scratch(t)];
  await writeTree(rootAt(t, copy), '/', gnuTar(source), { noOverwriteDirNonDir: true });
  assert.deepEqual(kept(copy), kept(source));
});

test(
  'the daemon follows a symlink whose name is not UTF-8, in an archive of BusyBox',
  AS_ROOT,
  async (t) => {
    const [source, root] = [scratch(t), scratch(t)];
    fs.mkdirSync(bytes(join(source, 'a\xe4')));
    fs.writeFileSync(bytes(join(source, 'a\xe4', 'f'.repeat(200))), '');
    fs.mkdirSync(join(root, 'größe/real'), { recursive: true });
    fs.symlinkSync('real', Buffer.concat([Buffer.from(join(root, 'größe')), bytes('/a\xe4')]));
    const tar = Readable.from([execFileSync('sh', ['-c', 'busybox tar -c */*'], { cwd: source })]);
    await writeTree(rootAt(t, root), '/größe', tar, { noOverwriteDirNonDir: true });
    assert.deepEqual(fs.readdirSync(join(root, 'größe/real')), ['f'.repeat(200)]);
  },
);

test('swarmctl restores the daemon’s archive, without devices and FIFOs', AS_ROOT, async (t) => {
  const [source, within] = [planted(t), scratch(t)];
  const copy = join(within, 'copy');
  fs.linkSync(join(source, 'fifo'), join(source, 'fifo-link'));
  await unpackTree(Readable.from(readTree(rootAt(t, source), '/.')), copy, {
    keepOwner: true,
    within,
  });
  assert.deepEqual(
    kept(copy),
    kept(source).filter(({ path }) => !/^\/(fifo|device)/.test(path)),
  );
});
