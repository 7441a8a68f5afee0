import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdir, readdir, readFile, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { after, before, it } from 'node:test';
import { pack } from 'tar-stream';
import type { HostConfig } from '../../../../../worker/engine/types.ts';
import { isMounted } from '../../../../../worker/runtime/system/mount-table.ts';
import { eventually, Lab } from '../harness.ts';
import { mountSilentFuse } from './silent-fuse.ts';

const FORCE = { force: true, volumes: true };
const REMOVED = { code: 'SWM_CONFLICT', message: /removed while waiting for a mounted filesystem/ };

let lab: Lab;
let host: string;
let hung: string;
let server: ReturnType<typeof mountSilentFuse>;

const create = async (HostConfig: HostConfig, options = {}) => {
  const body = { Image: 'busybox', Cmd: ['sleep', '600'], StopTimeout: 0, HostConfig };
  return (await lab.engine.create(body, options)).id;
};

/** Resolves once `action` is blocked in the kernel, with the check of how it ends. */
async function blocked(action: () => Promise<unknown>, error: object) {
  const before = server.requests();
  const ended = assert.rejects(action(), error);
  await Promise.race([ended, eventually(() => server.requests() > before)]);
  return { ended };
}

before(async () => {
  lab = await Lab.open();
  host = join(lab.dir, 'host');
  hung = join(host, 'hung');
  await symlink('host/hung', join(lab.dir, 'link'));
  // Created before the mount hangs. Each has its own source: the kernel merges lookups of one name.
  for (const name of ['copied', 'started', 'restarted']) {
    await create({ Binds: [`${hung}/${name}:/m`] }, { name });
  }
  server = mountSilentFuse(hung);
});
after(async () => {
  server?.close();
  await lab?.close();
});

it('ten containers wait while everything else works, and rm -f ends them', async () => {
  const { engine } = lab;
  // Here mount(2) itself blocks, as it does for NFS.
  const options = { type: 'ext4', device: join(hung, 'disk') };
  const { mountpoint } = await engine.volumes.create({ name: 'remote', options });
  const names = Array.from({ length: 10 }, (_, index) => `waits-${index}`);
  const waiting = [];
  for (const [index, name] of names.entries()) {
    const source = index % 2 ? 'remote' : join(lab.dir, 'link', name);
    const action = () => create({ Binds: [`${source}:/data`] }, { name });
    waiting.push(
      index < 3 ? await blocked(action, REMOVED) : { ended: assert.rejects(action(), REMOVED) },
    );
  }
  await engine.volumes.create({ name: 'other', options: { type: 'tmpfs', device: 'tmpfs' } });
  const other = await create({ Binds: ['other:/m', 'plain:/data'] });
  await engine.startContainer(other);
  await engine.remove(other, FORCE);
  assert.equal(await engine.volumes.size('remote'), -1);
  await assert.rejects(engine.volumes.remove('remote', false), /volume is in use/);
  await assert.rejects(
    create({ Devices: [{ PathOnHost: hung, PathInContainer: '/d', CgroupPermissions: 'r' }] }).then(
      (id) => engine.startContainer(id),
    ),
    /is on the network or FUSE mount/,
  );

  await Promise.all(names.map((name) => engine.remove(name, FORCE)));
  await Promise.all(waiting.map(({ ended }) => ended));
  await engine.volumes.remove('remote', false);
  assert.equal(isMounted(mountpoint), false);
});

it('a copy or a start of a stopped container can be cancelled', async () => {
  const { engine } = lab;
  const client = new AbortController();
  const copy = await blocked(() => engine.archiveStat('copied', '/m', client.signal), /left/);
  client.abort(new Error('left'));
  await copy.ended;
  const start = await blocked(() => engine.startContainer('started'), REMOVED);
  await engine.remove('started', FORCE);
  await start.ended;
});

it('a running container with a hung submount is copied from and to', async () => {
  const { engine } = lab;
  const id = await create({ Binds: [`${host}:/host`] });
  await engine.startContainer(id);
  const data = randomBytes(1024 * 1024);
  const tar = pack();
  tar.entry({ name: 'file' }, data);
  tar.finalize();
  await engine.archivePut(id, '/host', tar as never, { noOverwriteDirNonDir: false });
  assert.deepEqual(await readFile(join(host, 'file')), data);
  assert.ok((await buffer(await engine.archiveGet(id, '/host/file'))).includes(data));
  await assert.rejects(engine.archiveGet(id, '/none'), { code: 'SWM_NOT_FOUND' });
  const copy = await blocked(() => engine.archiveGet(id, '/host/hung/x'), REMOVED);
  await engine.remove(id, FORCE);
  await copy.ended;
});

it('a volume with a hung mount inside is filled, listed and removed', async (t) => {
  const { engine } = lab;
  const { mountpoint } = await engine.volumes.create({ name: 'mixed' });
  await mkdir(join(mountpoint, 'part'));
  const inner = mountSilentFuse(join(mountpoint, 'hung'));
  // The removal of the volume has unmounted it.
  t.after(() => assert.throws(inner.close, /umount/));
  const VolumeOptions = { Subpath: 'part' };
  const id = await create({
    Mounts: [{ Type: 'volume', Source: 'mixed', Target: '/data', VolumeOptions }],
  });
  assert.deepEqual(await readdir(join(mountpoint, 'part')), ['seed.txt']);
  await engine.remove(id, FORCE);
  assert.equal(await engine.volumes.size('mixed'), -1);
  assert.equal(await engine.volumes.isBlank('mixed'), false);
  await engine.volumes.prune({ all: true, selects: ({ name }) => name === 'mixed' });
  await assert.rejects(rm(mountpoint), { code: 'ENOENT' });
});

it('the engine restarts while a container waits', async () => {
  const start = await blocked(() => lab.engine.startContainer('restarted'), Error);
  await lab.restartEngine();
  await start.ended;
  assert.equal(lab.engine.get('restarted').state.status, 'created');
});
