import assert from 'node:assert/strict';
import { mkdir, readdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { pack } from 'tar-stream';
import type { ContainerCreateBody, HostConfig } from '../../../../../worker/engine/types.ts';
import { MountFlag, mount, unmount } from '../../../../../worker/runtime/system/libc.ts';
import { Lab, logText, skipReason } from '../harness.ts';

const { noDev, noExec, noSuid, readOnly } = MountFlag;

describe('mounts as a container sees them', { skip: skipReason }, () => {
  let lab: Lab;
  before(async () => {
    lab = await Lab.open();
  });
  after(() => lab?.close());

  const create = async (command: string, body: Partial<ContainerCreateBody>) =>
    (await lab.engine.create({ Image: 'busybox', Cmd: ['sh', '-c', command], ...body })).id;

  const outputOf = async (id: string) => {
    const exit = lab.engine.wait(id, 'next-exit');
    await lab.engine.startContainer(id);
    await exit;
    return logText(lab.engine.logs(id, { stdout: true, stderr: true, follow: false }));
  };

  /** The restrictions of each mount below /m. */
  const restrictions = async (HostConfig: HostConfig) => {
    const lines = (await outputOf(await create('cat /proc/mounts', { HostConfig }))).split('\n');
    const mounts = lines.map((line) => line.split(' ')).filter(([, at]) => at?.startsWith('/m/'));
    const kept = (options = '') => options.match(/\b(ro|nosuid|nodev|noexec)\b/g)?.join() ?? '';
    return Object.fromEntries(mounts.map(([, at, , options]) => [at?.slice(3), kept(options)]));
  };

  it('never turn a missing socket into a directory', async () => {
    const dir = join(lab.dir, 'sockets');
    await mkdir(dir);
    const bind = (spec: string) =>
      create('echo ran', { HostConfig: { Binds: [`${dir}/${spec}`] } });
    await assert.rejects(bind('docker.sock:/api'), /not exist.*Mount \/run\/swarm\/swarmd.sock/);
    for (const spec of ['db/mysqld.sock:/db', 'system_bus_socket:/bus', 'agent.7:/agent.sock'])
      await assert.rejects(bind(spec), /Start the server of this socket/);
    const point = {
      Source: join(dir, 'a.socket'),
      Target: '/a',
      BindOptions: { CreateMountpoint: true },
    };
    await assert.rejects(
      create('true', { HostConfig: { Mounts: [{ Type: 'bind', ...point }] } }),
      /not exist/,
    );
    await bind('a.sock.d:/sockets');
    assert.deepEqual(await readdir(dir), ['a.sock.d']);

    // As 0.4.0 left it: a container that never used the socket must still start.
    await mkdir(join(dir, 'docker.sock'));
    assert.match(await outputOf(await bind('docker.sock:/api')), /ran/);
  });

  it('keep the restrictions of their sources', async (t) => {
    const [strict, locked] = [join(lab.dir, 'strict'), join(lab.dir, 'locked')];
    for (const [path, flags] of [
      [strict, noSuid | noDev | noExec],
      [locked, readOnly],
    ] as const) {
      await mkdir(path);
      mount('tmpfs', path, 'tmpfs', flags, '');
      t.after(() => unmount(path));
    }
    await mkdir(join(strict, 'sub'));
    const volume = (name: string, o: string, device: string) =>
      lab.engine.volumes.create({ name, options: { type: 'none', o, device } });
    await volume('bound-ro', 'bind,ro', strict);
    await volume('bound-noexec', 'bind,noexec', locked);
    const VolumeOptions = { Subpath: 'sub' };
    const BindOptions = { ReadOnlyNonRecursive: true };
    const all = 'nosuid,nodev,noexec';
    assert.deepEqual(
      await restrictions({
        Binds: [
          ...[`${strict}:/m/strict`, `${strict}:/m/strict-ro:ro`, `${locked}:/m/locked:rw`],
          ...['bound-ro:/m/volume', 'bound-noexec:/m/noexec'],
        ],
        Mounts: [
          { Type: 'volume', Source: 'bound-ro', Target: '/m/subpath', VolumeOptions },
          { Type: 'bind', Source: strict, Target: '/m/top-ro', ReadOnly: true, BindOptions },
        ],
        Tmpfs: { '/m/tmpfs': 'defaults' },
      }),
      {
        strict: all,
        'strict-ro': `ro,${all}`,
        locked: 'ro',
        volume: `ro,${all}`,
        noexec: 'ro,noexec',
        subpath: `ro,${all}`,
        'top-ro': `ro,${all}`,
        tmpfs: all,
      },
    );
  });

  it('a subpath is filled if it is empty, and refused if it is a symlink to /', async () => {
    const { mountpoint } = await lab.engine.volumes.create({ name: 'parts' });
    await mkdir(join(mountpoint, 'empty'));
    await symlink('/', join(mountpoint, 'root'));
    await symlink('../..', join(mountpoint, 'empty-parent'));
    const of = (Subpath: string) =>
      create('true', {
        HostConfig: {
          Mounts: [
            { Type: 'volume', Source: 'parts', Target: '/data', VolumeOptions: { Subpath } },
          ],
        },
      });
    await of('empty');
    assert.deepEqual(await readdir(join(mountpoint, 'empty')), ['seed.txt']);
    for (const subpath of ['root', 'root/empty', 'empty-parent']) {
      await assert.rejects(of(subpath), /path concatenation escapes the base directory/);
    }
  });

  it('a tmpfs gets its options', async () => {
    const of = (Options: string[][]): HostConfig => ({
      Mounts: [{ Type: 'tmpfs', Target: '/m/t', TmpfsOptions: { Options } }],
    });
    assert.deepEqual(await restrictions(of([['exec']])), { t: 'nosuid,nodev' });
    await assert.rejects(restrictions(of([['rshared']])), /invalid option: rshared/);
  });

  it('an image is mounted read-only, and stays while a container has it', async () => {
    const { engine } = lab;
    const tar = pack();
    tar.entry({ name: 'dir/file' }, 'mounted\n');
    tar.entry({ name: 'out', type: 'symlink', linkname: '/' });
    tar.finalize();
    await engine.images.import(tar as never, { repo: 'files' });
    const of = (Subpath: string, Source = 'files'): Partial<ContainerCreateBody> => ({
      HostConfig: {
        Mounts: [
          { Type: 'image', Source, Target: '/all' },
          { Type: 'image', Source, Target: '/part', ImageOptions: { Subpath } },
        ],
      },
    });
    await assert.rejects(create('true', of('', 'absent')), { code: 'SWM_INVALID_ARGUMENT' });
    const escaping = await create('true', of('out'));
    await assert.rejects(engine.startContainer(escaping), /escapes the base directory/);
    await engine.remove(escaping, { force: true, volumes: true });

    const id = await create('exec 2>&1; cat /all/dir/file /part/file; echo >/all/new', of('dir'));
    assert.equal((await engine.archiveStat(id, '/part/file')).size, 8);
    await assert.rejects(
      engine.images.remove('files', { force: false, noprune: false }),
      /is using/,
    );
    await engine.images.remove('files', { force: true, noprune: false });
    await lab.restartEngine();
    const output = await outputOf(id);
    assert.match(output, /mounted\nmounted\n/);
    assert.match(output, /Read-only file system/);
    await lab.engine.remove(id, { force: true, volumes: true });
    await assert.rejects(lab.engine.runtime.snapshots.mounts(`${id}/image-0`));
  });

  it('cp -a gives files to the container’s user', async () => {
    const owners = async (User: string) => {
      const id = await create('/bin/busybox stat -c %u:%g /kept /given', { User });
      for (const name of ['kept', 'given']) {
        const tar = pack();
        tar.entry({ name, uid: 7, gid: 8 }, '');
        tar.finalize();
        const options = { noOverwriteDirNonDir: false, copyUidGid: name === 'given' };
        await lab.engine.archivePut(id, '/', tar as never, options);
      }
      return outputOf(id);
    };
    assert.equal(await owners('1234:5678'), '7:8\n1234:5678\n');
    assert.equal(await owners(''), '7:8\n7:8\n');
  });
});
