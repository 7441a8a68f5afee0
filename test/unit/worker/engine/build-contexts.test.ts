import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { systemClock } from '../../../../common/async/clock.ts';
import {
  addEntry,
  type ContextEntry,
  decodePage,
  digestOf,
  encodePages,
} from '../../../../common/docker/build/context-manifest.ts';
import { fileEntry } from '../../../../common/formats/tar/writer.ts';
import type { ApiClient } from '../../../../swarmctl/client/client.ts';
import {
  ContextChanged,
  memberOf,
  packMembers,
  takeSnapshot,
} from '../../../../swarmctl/images/context-snapshot.ts';
import { ContextUpload } from '../../../../swarmctl/images/context-upload.ts';
import { ContextCache } from '../../../../worker/engine/build/context/context-cache.ts';
import { diskUsage } from '../../../../worker/engine/disk/usage.ts';
import fc from '../../../support/fast-check.ts';
import { ProjectDirectory } from '../../../support/project-directory.ts';
import { skipReason as skip } from './harness.ts';

const entryAt = (path: string, more: Partial<ContextEntry> = {}): ContextEntry => ({
  ...fileEntry(path, 1),
  digest: digestOf(path),
  ...more,
});

/** A client and a node's cache, without HTTP between them. */
function setUp(t: TestContext, maxBytes = 2 ** 30) {
  const [source, state] = [new ProjectDirectory(), new ProjectDirectory()];
  t.after(() => [source, state].map((one) => one.remove()));
  const open = () =>
    new ContextCache(
      { clock: systemClock, reclaimer: { reclaim: async () => false } },
      { dir: state.path, maxBytes },
    );
  const node = { cache: open() };
  const api = {
    upload: async (_method: string, _path: string, body: Readable) =>
      Readable.from([JSON.stringify({ Missing: await node.cache.receive(body) })]),
  } as unknown as ApiClient;
  const send = async (Key = 'key', afterSnapshot = () => {}) => {
    const upload = new ContextUpload();
    const secretFiles = [join(source.path, 'token')];
    const Pages = upload.add(await takeSnapshot(source.path, { dockerfile: false, secretFiles }));
    afterSnapshot();
    await upload.send(api, false);
    return { Key, Pages };
  };
  const sync = async (key?: string) => (await node.cache.checkOut(await send(key))).dir;
  return { node, open, send, source, state, sync };
}

function listing(dir: string): unknown[] {
  return fs
    .readdirSync(dir)
    .sort()
    .map((name) => {
      const path = join(dir, name);
      const stats = fs.lstatSync(path);
      if (stats.isDirectory()) return [name, stats.mode, listing(path)];
      return [
        name,
        stats.mode,
        stats.nlink,
        stats.isFile() ? fs.readFileSync(path, 'utf8') : fs.readlinkSync(path),
      ];
    });
}

test('after any edits, restarts and prunes, the tree equals its source', { skip }, async (t) => {
  const { node, open, source, sync } = setUp(t);
  const paths = fc
    .constantFrom('a', 'ü', 'a/b', 'a/b/c', 'ü/b')
    .map((name) => join(source.path, name));
  const write = (text: string) => (path: string) => {
    fs.mkdirSync(dirname(path), { recursive: true });
    fs.writeFileSync(path, text);
    fs.utimesSync(path, 1, 1);
  };
  const edits = fc.constantFrom<(path: string, other: string) => void>(
    ...['x', 'y', ''].map(write),
    (path) => fs.rmSync(path, { recursive: true }),
    (path) => fs.chmodSync(path, fs.statSync(path).mode ^ 0o11),
    fs.renameSync,
    fs.linkSync,
    fs.symlinkSync,
  );
  const step = fc.asyncProperty(
    fc.array(fc.tuple(edits, paths, paths)),
    fc.nat(15),
    async (batch, event) => {
      // Many drawn edits are impossible, such as a file below a file.
      await Promise.allSettled(batch.map(async ([edit, path, other]) => edit(path, other)));
      if (event === 7) node.cache = open();
      if (event === 8) await node.cache.prune();
      assert.deepEqual(listing(await sync()), listing(source.path));
    },
  );
  await fc.assert(step, { numRuns: 80, endOnFailure: true });
});

test('ignored files and secrets reach neither the tree nor the cache', { skip }, async (t) => {
  const { source, state, sync } = setUp(t);
  for (const name of ['token', 'logs/old', 'logs/kept']) source.write(name, name);
  await sync();
  source.write('.dockerignore', '.*\nlogs\n!logs/kept');
  assert.deepEqual(fs.readdirSync(await sync(), { recursive: true }), ['logs', 'logs/kept']);
  assert.ok(!fs.readdirSync(`${state.path}/blobs`).includes(digestOf('token')));
});

test('a file keeps its time, and a reverted one is newer than the one it replaces', {
  skip,
}, async (t) => {
  const { source, sync } = setUp(t);
  const timeAfter = async (text: string, seconds: number) => {
    source.write('a', text);
    fs.utimesSync(`${source.path}/a`, seconds, seconds);
    return fs.statSync(`${await sync()}/a`).mtimeMs / 1000;
  };
  assert.deepEqual([await timeAfter('x', 10), await timeAfter('y', 20)], [10, 20]);
  assert.ok((await timeAfter('x', 30)) > 20);
});

test('interleaved uploads with one key each get their own files', { skip }, async (t) => {
  const { node, send, source } = setUp(t, 0);
  const sent = [];
  for (const text of ['one', 'two']) {
    source.write('a', text);
    sent.push({ text, context: await send() });
  }
  for (const { context, text } of sent.reverse()) {
    assert.equal(fs.readFileSync(`${(await node.cache.checkOut(context)).dir}/a`, 'utf8'), text);
    await node.cache.trim();
  }
});

test('damaged blobs fail one checkout, and the next upload replaces them all', {
  skip,
}, async (t) => {
  const { node, open, source, state, sync } = setUp(t);
  for (const name of 'abc') source.write(name, name);
  await sync();
  for (const name of 'abc') state.write(`blobs/${digestOf(name)}`, name === 'c' ? '' : '\0');
  node.cache = open();
  await assert.rejects(sync(), /lacks part of the build context/);
  assert.deepEqual(listing(await sync()), listing(source.path));
  await node.cache.trim();
  assert.equal(fs.readdirSync(`${state.path}/trees`).length, 1);
});

test('the cache stays within its limit, and keeps the latest context', { skip }, async (t) => {
  const { node, source, state, sync } = setUp(t, 500_000);
  for (const letter of 'abcdef') {
    source.write('file', letter.repeat(100_000));
    const dir = await sync(letter < 'd' ? letter : 'same');
    await node.cache.trim();
    assert.ok((await diskUsage(state.path)) <= 500_000);
    assert.deepEqual(listing(dir), listing(source.path));
  }
  await node.cache.prune();
  assert.equal(await diskUsage(state.path), 0);
});

test('a prune spares the context of a waiting build', { skip }, async (t) => {
  const { node, send, source } = setUp(t);
  source.write('a', 'text');
  const context = await send();
  await node.cache.prune();
  assert.deepEqual(listing((await node.cache.checkOut(context)).dir), listing(source.path));
});

test('neither side accepts content that differs from its digest', async (t) => {
  const { node, send, source, state } = setUp(t);
  source.write('a', 'old');
  await assert.rejects(
    send('key', () => source.write('a', 'new')),
    ContextChanged,
  );
  await send('key', () => source.write('a', 'new and appended'));
  for (const name of [digestOf('old'), '../canary']) {
    const members = [memberOf('pages', Buffer.alloc(0)), memberOf(name, Buffer.from('new'))];
    await assert.rejects(node.cache.receive(Readable.from(packMembers(members))), /digest|SHA-256/);
    assert.ok(!fs.existsSync(`${state.path}/blobs/${name}`));
  }
});

test('a manifest must be a tree inside the context', () => {
  const link = entryAt('link', { type: 'symlink', size: 0, target: 'elsewhere' });
  const paths = ['', '.', '..', '/a', 'a/', '../a', 'a\0', 'a\u012fb', 'link', 'link/a', 'none/a'];
  for (const entry of [
    ...paths.map((path) => entryAt(path)),
    entryAt('a', { digest: '../a' }),
    entryAt('a', { type: 'link', size: 0, target: '../a' }),
  ]) {
    const manifest = new Map();
    const read = () =>
      encodePages([link, entry])
        .flatMap(decodePage)
        .map((one) => addEntry(manifest, one));
    assert.throws(read, { code: 'SWM_INVALID_ARGUMENT' }, entry.path);
  }
});

test('a new file among 20,000 in one directory changes little of the manifest', () => {
  const entries = Array.from({ length: 20_000 }, (_, index) => entryAt(`file-${index}.js`));
  const known = new Set(encodePages(entries).map(digestOf));
  const changed = encodePages(entries.toSpliced(7, 0, entryAt('new'))).filter(
    (page) => !known.has(digestOf(page)),
  );
  assert.ok(known.size < 300 && changed.length <= 2, `${changed.length} of ${known.size}`);
});

test('the hash for image tags is that of the archive without times', async (t) => {
  const { source } = setUp(t);
  source.write('dir/a', 'text');
  const hash = createHash('sha256');
  const { members } = await takeSnapshot(
    source.path,
    { dockerfile: { text: 'FROM a' }, secretFiles: [] },
    hash,
  );
  const timeless = members.map((one) => ({ ...one, entry: { ...one.entry, mtime: '0' } }));
  assert.equal(hash.digest('hex'), digestOf(Buffer.concat([...packMembers(timeless)])));
});
