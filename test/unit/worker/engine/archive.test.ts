import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtemp, open, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { after, before, describe, it } from 'node:test';
import { extract, type Header, pack } from 'tar-stream';
import { demultiplexed, Lab, skipReason } from './harness.ts';

type Entries = Record<string, { header: Header; text: string }>;

async function unpacked(tar: AsyncIterable<Buffer>): Promise<Entries> {
  const chunks: Buffer[] = [];
  for await (const chunk of tar) chunks.push(chunk);
  const entries = extract();
  entries.end(Buffer.concat(chunks));
  const found: Entries = {};
  for await (const entry of entries) {
    const parts: Buffer[] = [];
    for await (const part of entry) parts.push(part as Buffer);
    found[entry.header.name] = { header: entry.header, text: Buffer.concat(parts).toString() };
  }
  return found;
}

function packed(
  entries: (Partial<Header> & { name: string; text?: string })[],
): AsyncIterable<Buffer> {
  const tar = pack();
  for (const { text = '', ...header } of entries) tar.entry(header, text);
  tar.finalize();
  return tar as unknown as AsyncIterable<Buffer>;
}

describe('files in and out of containers', { skip: skipReason }, () => {
  let lab: Lab;
  let secret: string;
  before(async () => {
    lab = await Lab.open();
    secret = await mkdtemp(join(tmpdir(), 'swarm-outside-'));
    await writeFile(join(secret, 'host.txt'), 'of the host');
  });
  after(async () => {
    await lab?.close();
    await rm(secret, { recursive: true, force: true });
  });

  const sh = async (id: string, command: string) => {
    const execId = await lab.engine.execCreate(id, {
      Cmd: ['sh', '-c', command],
      AttachStdout: true,
      AttachStderr: true,
    });
    const stream = (await lab.engine.execStart(execId, { detach: false }))!;
    return demultiplexed(stream);
  };

  it('writes to a mounted file in place, and detaches no mount', async () => {
    const Source = join(secret, 'mounted.txt');
    await writeFile(Source, 'the old content');
    const Mounts = [
      { Type: 'bind' as const, Source, Target: '/rw' },
      { Type: 'bind' as const, Source, Target: '/ro', ReadOnly: true },
    ];
    const { id } = await lab.engine.create(
      { Image: 'busybox', Cmd: ['sleep', '600'], HostConfig: { Mounts } },
      {},
    );
    await lab.engine.startContainer(id);
    const put = (...entries: Parameters<typeof packed>[0]) =>
      lab.engine.archivePut(id, '/', packed(entries), { noOverwriteDirNonDir: true });
    await put({ name: 'rw', text: 'new' });
    await assert.rejects(put({ name: 'ro', text: 'other' }), /read-only/);
    await assert.rejects(put({ name: 'rw', type: 'symlink', linkname: 'ro' }), /is a mount point/);
    await sh(id, 'echo er >>/rw');
    assert.equal(await readFile(Source, 'utf8'), 'newer\n');
    await rm(Source);
  });

  for (const running of [true, false]) {
    it(`copies both ways with a container that ${running ? 'runs' : 'does not run'}`, async () => {
      const { engine } = lab;
      const { id } = await engine.create(
        {
          Image: 'busybox',
          Cmd: ['sleep', '600'],
          HostConfig: { Mounts: [{ Type: 'volume', Source: 'shared', Target: '/data' }] },
        },
        {},
      );
      if (running) await engine.startContainer(id);
      const mtime = new Date('2024-05-06T07:08:09Z');
      await engine.archivePut(
        id,
        '/tmp',
        packed([
          { name: 'dir/', type: 'directory', mode: 0o750, uid: 5, gid: 6, mtime },
          { name: 'dir/file', mode: 0o4711, uid: 7, gid: 8, mtime, text: 'content' },
          { name: 'dir/again', type: 'link', linkname: 'dir/file' },
          { name: 'dir/link', type: 'symlink', linkname: 'file' },
          { name: '../../escape', text: 'stays below /tmp' },
        ]),
        { noOverwriteDirNonDir: true },
      );
      const tree = await unpacked(await engine.archiveGet(id, '/tmp/dir'));
      assert.deepEqual(Object.keys(tree).sort(), ['dir/', 'dir/again', 'dir/file', 'dir/link']);
      assert.equal(tree['dir/']!.header.mode, 0o750);
      assert.deepEqual(tree['dir/']!.header.mtime, mtime);
      const file = tree['dir/again']!.header;
      assert.deepEqual([file.mode, file.uid, file.gid], [0o4711, 7, 8]);
      assert.equal(tree['dir/again']!.text, 'content');
      assert.equal(tree['dir/file']!.header.type, 'link');
      assert.equal(tree['dir/link']!.header.linkname, 'file');
      const stat = await engine.archiveStat(id, '/tmp/escape');
      assert.deepEqual([stat.name, stat.size], ['escape', 16]);
      assert.equal((await engine.archiveStat(id, '/tmp/dir')).mode >= 2 ** 31, true);
      const link = await engine.archiveStat(id, '/tmp/dir/link');
      assert.equal(link.linkTarget, '/tmp/dir/file');

      // The volume holds what the image has there.
      const seed = await unpacked(await engine.archiveGet(id, '/data/seed.txt'));
      assert.equal(seed['seed.txt']!.text, 'from the image\n');
      await engine.remove(id, { force: true, volumes: false });
    });
  }

  it('takes files with holes and attributes from tar(1), or says what it cannot take', async () => {
    const { engine } = lab;
    const { id } = await engine.create({ Image: 'busybox', Cmd: ['sleep', '600'] }, {});
    const file = join(secret, 'big');
    const handle = await open(file, 'w');
    for (const at of [4_096, 500_000]) await handle.write(`at ${at}`, at);
    await handle.truncate(1_048_576);
    await handle.close();
    const tar = (...options: string[]) =>
      Readable.from([execFileSync('tar', ['-C', secret, '-S', ...options, '-c', 'big'])]);
    const put = (data: AsyncIterable<Buffer>) =>
      engine.archivePut(id, '/tmp', data, { noOverwriteDirNonDir: false });
    const posix = ['0.1', '1.0'].map((version) => [
      '--format=posix',
      `--sparse-version=${version}`,
    ]);
    for (const format of [...posix, ['--format=gnu']]) {
      await put(tar(...format));
      const tree = await unpacked(await engine.archiveGet(id, '/tmp/big'));
      assert.equal(tree['big']?.text, await readFile(file, 'utf8'));
    }
    await assert.rejects(
      put(tar('--format=posix', '--sparse-version=0.0')),
      /unsupported sparse format/,
    );
    const foreign = { 'SCHILY.xattr.com.apple.provenance': '\uFFFD' };
    const pax = {
      ...foreign,
      'SCHILY.xattr.user.colour': 'blue',
      uid: '3000000',
      mtime: '1700000000.5',
    };
    await put(packed([{ name: 'small', text: 'x', pax }]));
    const { small } = await unpacked(await engine.archiveGet(id, '/tmp/small'));
    // Neither number fits into the header proper.
    assert.deepEqual(small?.header.pax, { uid: '3000000' });
    assert.deepEqual(small?.header.mtime, new Date(1_700_000_000_000));
    await engine.remove(id, { force: true, volumes: true });
  });

  it('names entries as the Docker CLI expects for each spelling of a path', async () => {
    const { engine } = lab;
    const { id } = await engine.create({ Image: 'busybox', Cmd: ['true'] }, {});
    const cases = {
      '/': '/bin/',
      '.': './bin/',
      '/./': './bin/',
      'bin/./': './sh',
      'bin/': 'bin/sh',
    };
    for (const [path, name] of Object.entries(cases)) {
      assert.ok(name in (await unpacked(await engine.archiveGet(id, path))), `${path} has ${name}`);
    }
    await assert.rejects(engine.archiveStat(id, '/bin/busybox/'), {
      message: `Could not find the file /bin/busybox/ in container ${id}: not a directory`,
    });
    await engine.remove(id, { force: true, volumes: true });
  });

  it('never leaves the container, whatever its links say', async () => {
    const { engine } = lab;
    const { id } = await engine.create({ Image: 'busybox', Cmd: ['sleep', '600'] }, {});
    await engine.startContainer(id);
    await sh(id, `/bin/busybox ln -s ${secret} /out; /bin/busybox ln -s ../../../..${secret} /up`);
    for (const path of ['/out/host.txt', '/up/host.txt']) {
      await assert.rejects(engine.archiveGet(id, path), {
        code: 'SWM_NOT_FOUND',
        message: new RegExp(`Could not find the file ${path} in container`),
      });
    }
    await assert.rejects(
      engine.archivePut(id, '/out', packed([{ name: 'host.txt', text: 'changed' }]), {
        noOverwriteDirNonDir: false,
      }),
      { code: 'SWM_NOT_FOUND' },
    );
    await engine.archivePut(id, '/', packed([{ name: 'bin/echo', text: 'replaces a link' }]), {
      noOverwriteDirNonDir: false,
    });
    assert.equal((await sh(id, 'cat /bin/echo')).stdout, 'replaces a link');
    assert.equal(await readFile(join(secret, 'host.txt'), 'utf8'), 'of the host');
    await engine.remove(id, { force: true, volumes: true });
  });

  it('copies to where the container has it, started or not', async () => {
    const { engine } = lab;
    const bound = join(secret, 'bound');
    await writeFile(bound, 'of the host');
    const Binds = [`${secret}:/srv/new/bind`, 'fresh:/srv/new/volume', `${bound}:/srv/one`];
    const body = { Image: 'busybox', Cmd: ['sleep', '600'], StopTimeout: 0, HostConfig: { Binds } };
    const { id } = await engine.create(body, {});
    const text = async (path: string) =>
      Object.values(await unpacked(await engine.archiveGet(id, path)))[0]?.text;
    const put = (path: string, name: string) =>
      engine.archivePut(id, path, packed([{ name, text: `${name} is there` }]), {
        noOverwriteDirNonDir: true,
      });
    for (const name of ['hostname', 'hosts', 'resolv.conf']) {
      assert.equal(await text(`/etc/${name}`), '');
    }
    await put('/etc', 'hosts');
    await put('/srv/new/bind', 'a');
    await put('/srv/new/volume', 'b');
    assert.equal(await readFile(join(secret, 'a'), 'utf8'), 'a is there');
    await engine.startContainer(id);
    const files = '/srv/new/bind/a /srv/new/volume/b /srv/one';
    assert.equal((await sh(id, `cat ${files}`)).stdout, 'a is thereb is thereof the host');
    assert.deepEqual(await engine.changes(id), []);
    await engine.stopContainer(id);
    await put('/srv/new/volume', 'c');
    const { mountpoint } = engine.volumes.inspect('fresh');
    assert.equal(await readFile(join(mountpoint, 'c'), 'utf8'), 'c is there');
    assert.equal(await text('/srv/one'), 'of the host');
    assert.equal(await text('/etc/hostname'), `${id.slice(0, 12)}\n`);
    await assert.rejects(put('/etc', 'hostname'), { code: 'SWM_CONFLICT' });
    assert.deepEqual(await engine.changes(id), []);
    assert.equal(await engine.volumes.size('fresh'), 'b is therec is there'.length);
    await engine.remove(id, { force: true, volumes: true });
  });

  it('tells what its own files take, and the image below them', async () => {
    const { engine } = lab;
    const { id } = await engine.create({ Image: 'busybox' }, {});
    const before = await engine.sizes(id);
    const text = 'x'.repeat(1_048_576);
    await engine.archivePut(id, '/tmp', packed([{ name: 'big', text }]), {
      noOverwriteDirNonDir: false,
    });
    const after = await engine.sizes(id);
    const added = after.SizeRw - before.SizeRw;
    assert.ok(added >= text.length && added < 1.1 * text.length, `${added}`);
    const { size } = await engine.images.inspect('busybox');
    assert.deepEqual(
      [before, after].map((one) => one.SizeRootFs - one.SizeRw),
      [size, size],
    );
    await engine.remove(id, { force: true, volumes: true });
  });

  it('takes no junk for an image', async () => {
    const { images } = lab.engine;
    const count = (await images.list()).length;
    for (const junk of [Buffer.from('junk'), Buffer.alloc(5_000, 'junk')]) {
      const stream = () => Readable.from([junk], { objectMode: false });
      await assert.rejects(images.load(stream()), { code: 'SWM_INVALID_ARGUMENT' });
      await assert.rejects(images.import(stream(), {}), { code: 'SWM_INVALID_ARGUMENT' });
    }
    assert.equal((await images.list()).length, count);
  });

  it('exports the whole file system, and tells what has changed in it', async () => {
    const { engine } = lab;
    const { id } = await engine.create(
      { Image: 'busybox', Cmd: ['sleep', '600'], Volumes: { '/vol': {} } },
      {},
    );
    await engine.startContainer(id);
    await sh(
      id,
      'echo new > /tmp/new; echo x >> /etc/group; /bin/busybox rm /data/seed.txt; echo v > /vol/v',
    );
    for (const running of [true, false]) {
      if (!running) await engine.stopContainer(id, { timeout: 0 });
      assert.deepEqual(await engine.changes(id), [
        { Path: '/data', Kind: 0 },
        { Path: '/data/seed.txt', Kind: 2 },
        { Path: '/etc', Kind: 0 },
        { Path: '/etc/group', Kind: 0 },
        { Path: '/tmp', Kind: 0 },
        { Path: '/tmp/new', Kind: 1 },
      ]);
      const whole = await unpacked(engine.export(id));
      assert.equal(whole['tmp/new']!.text, 'new\n');
      assert.ok(whole['bin/busybox']!.text.length > 100_000);
      assert.equal(whole['data/seed.txt'], undefined);
      assert.equal(whole['vol/v'], undefined);
    }
    await engine.remove(id, { force: true, volumes: true });
  });

  it('refuses what Docker refuses', async () => {
    const { engine } = lab;
    const { id } = await engine.create({ Image: 'busybox' }, {});
    const options = { noOverwriteDirNonDir: true };
    await assert.rejects(engine.archivePut(id, '/etc/passwd', packed([]), options), {
      message: 'extraction point is not a directory',
    });
    await assert.rejects(engine.archivePut(id, '/', packed([{ name: 'etc' }]), options), {
      message: 'cannot overwrite directory "etc" with non-directory',
    });
    await engine.remove(id, { force: true, volumes: true });
  });
});
