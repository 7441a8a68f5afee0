import assert from 'node:assert/strict';
import {
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  rename,
  rm,
  symlink,
  writeFile,
} from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { pack } from 'tar-stream';
import type { ContainerCreateBody } from '../../../../worker/engine/types.ts';
import { mountRootfs } from '../../../../worker/runtime/rootfs.ts';
import { mount, unmount } from '../../../../worker/runtime/system/libc.ts';
import { demultiplexed, Lab, logText, skipReason } from './harness.ts';
import { busyboxTar, once } from './rootfs.ts';

const CANARY = 'of the host';
const MS_SHARED = 1 << 20;
const OVERWRITE = { noOverwriteDirNonDir: false };

/** Links of images and containers that lead to a folder of the host, in which a canary sits. */
describe('between images, containers and the host', { skip: skipReason }, () => {
  let lab: Lab;
  let host: string;
  before(async () => {
    host = await mkdtemp(join(tmpdir(), 'swarm-host-'));
    await mkdir(join(host, 'sub'));
    await writeFile(join(host, 'sub', 'canary'), CANARY);
    await writeFile(join(host, 'passwd'), 'canary:x:77:77::/:/bin/sh\n');
    lab = await Lab.open();
    const links = { out: host, inner: '/data' };
    await lab.engine.images.import(once(await busyboxTar({}, links)), { repo: 'linked' });
  });
  after(async () => {
    await lab?.close();
    await rm(host, { recursive: true, force: true });
  });

  const create = async (body: Partial<ContainerCreateBody> = {}) => {
    const { id } = await lab.engine.create(
      { Image: 'linked', Cmd: ['sleep', '600'], StopTimeout: 0, ...body },
      {},
    );
    return id;
  };

  const remove = (id: string) => lab.engine.remove(id, { force: true, volumes: true });

  /** What a command prints in a container of its own. */
  const output = async (command: string, body: Partial<ContainerCreateBody>) => {
    const { engine } = lab;
    const id = await create({ Cmd: ['sh', '-c', command], ...body });
    const exit = engine.wait(id, 'next-exit');
    await engine.startContainer(id);
    await exit;
    const text = await logText(engine.logs(id, { stdout: true, stderr: true, follow: false }));
    await remove(id);
    return text.trim();
  };

  const sh = async (id: string, command: string, User = '') => {
    const Cmd = ['sh', '-c', command];
    const execId = await lab.engine.execCreate(id, { Cmd, User, AttachStdout: true });
    return (await demultiplexed((await lab.engine.execStart(execId, { detach: false }))!)).stdout;
  };

  const mountsLeft = async () => {
    const mounts = await readFile('/proc/self/mounts', 'utf8');
    return mounts.split('\n').filter((line) => line.includes(join(lab.dir, 'state/containers')));
  };

  it('an image fills its volumes with its own files', async () => {
    const Volumes = { '/out/sub': {}, '/inner': {} };
    const text = await output('ls /out/sub; cat /inner/seed.txt', { Volumes });
    assert.equal(text, 'from the image');
  });

  it('a volume that is new to many containers is filled once', async () => {
    const HostConfig = { Binds: ['common:/data'] };
    const ids = await Promise.all(Array.from({ length: 5 }, () => create({ HostConfig })));
    await Promise.all(ids.map(remove));
    assert.equal(await output('cat /data/seed.txt', { HostConfig }), 'from the image');
    await lab.engine.volumes.remove('common', false);
  });

  it('a subpath stays in its volume, whatever became of it', async () => {
    const { engine } = lab;
    const { mountpoint } = await engine.volumes.create({ name: 'parts' });
    assert.equal(await engine.volumes.isBlank('parts'), true);
    await mkdir(join(mountpoint, 'real'));
    assert.equal(await engine.volumes.isBlank('parts'), false);
    await writeFile(join(mountpoint, 'real', 'file'), 'of the volume');
    await symlink('real', join(mountpoint, 'inner'));
    await symlink(join(host, 'sub'), join(mountpoint, 'outer'));
    const refusesStart = async (body: Partial<ContainerCreateBody>, error: RegExp) => {
      const id = await create(body);
      await assert.rejects(engine.startContainer(id), error);
      await remove(id);
    };
    const of = (Subpath: string) => ({
      HostConfig: {
        Mounts: [
          { Type: 'volume', Source: 'parts', Target: '/part', VolumeOptions: { Subpath } } as const,
        ],
      },
    });
    await assert.rejects(create(of('../parts')), /must be a relative path within the volume/);
    await refusesStart(of('outer'), /escapes the base directory/);
    await refusesStart(of('none'), /cannot access path .*none: the volume has no such/);
    assert.equal(await output('cat /part/file', of('inner')), 'of the volume');
    assert.equal(await output('cat /part', of('real/file')), 'of the volume');

    // The same by their paths on the host.
    const bind = (name: string) => ({ HostConfig: { Binds: [`${mountpoint}/${name}:/part`] } });
    assert.equal(await output('cat /part/file', bind('inner')), 'of the volume');
    await assert.rejects(create(bind('outer')), /creating mount source path '.*outer': EEXIST/);
    const options = { type: 'none', o: 'bind', device: join(mountpoint, 'outer') };
    await engine.volumes.create({ name: 'view', options });
    const viewed = { HostConfig: { Binds: ['view:/part'] } };
    await refusesStart(viewed, /failed to mount local volume: .*ENOENT/);
    await engine.volumes.remove('view', false);

    const id = await create(of('real'));
    await engine.startContainer(id);
    assert.deepEqual(await mountsLeft(), []);
    await rename(join(mountpoint, 'real'), join(mountpoint, 'away'));
    await symlink(join(host, 'sub'), join(mountpoint, 'real'));
    await lab.restartEngine();
    assert.equal(await sh(id, 'cat /part/*'), 'of the volume');
    await lab.engine.stopContainer(id);
    await assert.rejects(lab.engine.startContainer(id), /escapes the base directory/);
    await assert.rejects(lab.engine.archiveStat(id, '/part/canary'), /escapes the base directory/);
    await remove(id);
    await lab.engine.volumes.remove('parts', false);
  });

  it('users are looked up in the container’s own files', async () => {
    const { engine } = lab;
    const replaced = () =>
      packed([
        { name: 'out/', type: 'directory' },
        { name: 'etc/passwd', type: 'symlink', linkname: '/out/passwd' },
      ]);
    const id = await create({ User: 'canary' });
    await engine.archivePut(id, '/', replaced(), OVERWRITE);
    await assert.rejects(engine.startContainer(id), /unable to find user canary/);
    await remove(id);

    const other = await create();
    await engine.archivePut(other, '/', replaced(), OVERWRITE);
    await engine.startContainer(other);
    await assert.rejects(sh(other, 'id', 'canary'), /unable to find user canary/);
    // Changes are told by what the image has there, not the host.
    await sh(other, '/bin/busybox mkdir /out/sub; touch /out/sub/canary');
    const changes = await engine.changes(other);
    assert.deepEqual(changes.at(-1), { Path: '/out/sub/canary', Kind: 1 });
    await sh(other, '/bin/busybox rm /etc/passwd; /bin/busybox mkfifo /etc/passwd');
    await assert.rejects(sh(other, 'id', 'canary'), /unable to find user canary/);
    await remove(other);
  });

  it('what is mounted read-only is not written to from outside either', async () => {
    const id = await create({ HostConfig: { Binds: [`${host}:/data:ro`] } });
    await assert.rejects(
      lab.engine.archivePut(id, '/data', packed([{ name: 'new' }]), OVERWRITE),
      /mounted volume is marked read-only/,
    );
    await remove(id);
  });

  it('a read-only file system is writable in volumes only, whether the container runs or not', async () => {
    const HostConfig = { ReadonlyRootfs: true, Binds: [`${host}:/fixed:ro`, 'room:/room'] };
    const id = await create({ HostConfig });
    const put = (path: string) =>
      lab.engine.archivePut(id, path, packed([{ name: 'new' }]), OVERWRITE);
    const check = async () => {
      await assert.rejects(put('/etc'), { message: 'container rootfs is marked read-only' });
      await assert.rejects(put('/fixed'), { message: 'mounted volume is marked read-only' });
      await put('/room');
    };
    await check();
    await lab.engine.startContainer(id);
    await check();
    await remove(id);
    await lab.engine.volumes.remove('room', false);
  });

  it('what is mounted below a bind stays mounted when a copy is over', async () => {
    const [top, below] = [join(host, 'top'), join(host, 'top', 'below')];
    await mkdir(top);
    mount('tmpfs', top, 'tmpfs', 0, '');
    try {
      mount('', top, '', MS_SHARED, '');
      await mkdir(below);
      mount('tmpfs', below, 'tmpfs', 0, '');
      await writeFile(join(below, 'file'), '');
      const id = await create({ HostConfig: { Binds: [`${top}:/data`] } });
      assert.equal((await lab.engine.archiveStat(id, '/data/below/file')).name, 'file');
      await remove(id);
      assert.deepEqual(await readdir(below), ['file']);
    } finally {
      unmount(top);
    }
  });

  it('a copy that its reader leaves lets the container go', async () => {
    const id = await create();
    for await (const _ of await lab.engine.archiveGet(id, '/bin')) break;
    assert.equal(await lab.engine.startContainer(id), true);
    await remove(id);
  });

  it('a daemon that was killed leaves no mount that a removal could go into', async () => {
    const id = await create();
    const bind = { type: 'bind', source: host, target: '', options: ['rbind'] };
    mountRootfs([bind], join(lab.dir, 'state/containers', id, 'mount'));
    await lab.restartEngine();
    await remove(id);
    assert.deepEqual(await mountsLeft(), []);
    assert.equal(await readFile(join(host, 'sub', 'canary'), 'utf8'), CANARY);
  });
});

function packed(headers: Parameters<ReturnType<typeof pack>['entry']>[0][]): AsyncIterable<Buffer> {
  const tar = pack();
  for (const header of headers) tar.entry(header, '');
  tar.finalize();
  return tar as unknown as AsyncIterable<Buffer>;
}
