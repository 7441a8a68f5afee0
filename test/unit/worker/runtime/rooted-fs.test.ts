import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdir, mkdtemp, rename, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { openRootfs, processRoot, readOnlyMounts } from '../../../../worker/runtime/rootfs.ts';
import { HeldFile } from '../../../../worker/runtime/system/held-file.ts';
import { mkfifo } from '../../../../worker/runtime/system/libc.ts';
import { RootedFs } from '../../../../worker/runtime/system/rooted-fs.ts';
import { skipReason } from '../engine/harness.ts';

describe('the root file system of somebody else', { skip: skipReason }, () => {
  let dir: string;
  let root: RootedFs;
  before(async () => {
    dir = await mkdtemp(join(tmpdir(), 'swarm-rooted-'));
    await mkdir(join(dir, 'root', 'etc'), { recursive: true });
    await writeFile(join(dir, 'canary'), 'outside');
    await writeFile(join(dir, 'root', 'etc', 'name'), 'inside');
    root = RootedFs.at(join(dir, 'root'));
  });
  after(async () => {
    root.close();
    await rm(dir, { recursive: true, force: true });
  });

  it('is not left by links and dots', async () => {
    await symlink('/etc', join(dir, 'root', 'absolute'));
    await symlink('../../../etc', join(dir, 'root', 'relative'));
    await symlink(join(dir, 'canary'), join(dir, 'root', 'out'));
    for (const path of ['/etc/name', '/absolute/name', 'relative/name', '/../../etc/name']) {
      assert.equal(await root.readText(path, 100), 'inside', path);
    }
    for (const path of ['/out', '/../canary', '/none', '/etc/name/below']) {
      assert.equal(await root.readText(path, 100), '', path);
    }
    await assert.rejects(root.readText('/etc/name', 3), /\/etc\/name is larger than 3 bytes/);
  });

  it('gets places to mount at, behind links too', async () => {
    const inRoot = (...path: string[]) => join(dir, 'root', ...path);
    await symlink('/run/deep/file', inRoot('dangling'));
    await symlink('../nothing/../turn', inRoot('turn'));
    for (const [path, kind] of [
      ['/srv/a/b', 'directory'],
      ['/srv/a/b', 'file'],
      ['/dangling', 'file'],
      ['/../../up', 'file'],
    ] as const) {
      root.ensure(path, kind).close();
    }
    assert.ok((await stat(inRoot('srv/a/b'))).isDirectory());
    assert.ok((await stat(inRoot('run/deep/file'))).isFile());
    assert.ok((await stat(inRoot('up'))).isFile());
    assert.throws(() => root.ensure('/turn', 'file'), { code: 'ELOOP' });
    assert.throws(() => root.ensure('/etc/name/below', 'file'), { code: 'ENOTDIR' });
  });

  it('has files that stay what they are, whatever takes their name', async () => {
    const path = join(dir, 'root', 'held');
    await writeFile(path, 'first');
    const file = root.hold('/held');
    mkfifo(join(dir, 'pipe'), 0o600);
    await rename(join(dir, 'pipe'), path);
    const handle = await file.read();
    assert.equal(await handle.readFile('utf8'), 'first');
    await handle.close();
    file.close();
    const pipe = root.hold('/held');
    await assert.rejects(pipe.read(), { code: 'EINVAL' });
    assert.equal(await root.readText('/held', 100), '');
    pipe.close();
  });

  it('is not handed on to programs that are started', () => {
    const held = root.hold('/etc');
    const [, number] = /(\d+)$/.exec(held.path) ?? [];
    const { stdout } = spawnSync('ls', ['/proc/self/fd'], { encoding: 'utf8' });
    held.close();
    assert.ok(number && !stdout.split('\n').includes(number), stdout);
  });

  it('may have more layers than mount takes by their paths', async () => {
    const layers = Array.from({ length: 120 }, (_, n) => join(dir, 'layer'.repeat(20), `${n}`));
    for (const layer of layers) await mkdir(layer, { recursive: true });
    await writeFile(join(layers.at(-1) as string, 'lowest'), 'found');
    const options = [`lowerdir=${layers.join(':')}`];
    const mounts = [{ type: 'overlay', source: 'overlay', target: '', options }];
    const image = openRootfs(readOnlyMounts(mounts), join(dir, 'mounted'));
    assert.equal(await image.readText('/lowest', 100), 'found');
    image.close();
  });

  it('is not that of another process with the same number', async () => {
    await assert.rejects(processRoot(process.pid, 'c'.repeat(64)), {
      code: 'SWM_CONFLICT',
      message: `container ${'c'.repeat(64)} is not running`,
    });
  });

  it('has directories of any depth that can be named', async () => {
    let deepest = HeldFile.at(dir);
    const open = [deepest];
    assert.throws(
      () => {
        for (;;) {
          deepest = deepest.holdDirectory('.');
          open.push(deepest);
        }
      },
      { code: 'ENAMETOOLONG' },
    );
    for (const one of open) one.close();
  });
});
