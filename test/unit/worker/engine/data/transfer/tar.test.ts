import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { type Header, pack } from 'tar-stream';
import { expandSparse } from '../../../../../../common/formats/tar/expand-sparse.ts';
import { aclFromText } from '../../../../../../worker/engine/data/transfer/tar/acl-text.ts';
import { packVolume } from '../../../../../../worker/engine/data/transfer/tar/pack.ts';
import { unpackVolume } from '../../../../../../worker/engine/data/transfer/tar/unpack.ts';
import { setXattr } from '../../../../../../worker/runtime/system/file-syscalls.ts';
import fc from '../../../../../support/fast-check.ts';
import { ACL, AS_ROOT, allocated, MIB, plantTree, scratch, snapshot, writeAt } from './trees.ts';

type NewHeader = Partial<Header> & Pick<Header, 'name'>;

const XATTRS = ['--numeric-owner', '--xattrs', '--xattrs-include=*'];
const INVALID = { code: 'SWM_INVALID_ARGUMENT' };

const packed = (dir: string, labels = {}) => Buffer.concat([...packVolume(dir, labels)]);
const unpack = (dir: string, tar: Buffer) => unpackVolume(dir, Readable.from([tar]));

function planted(t: TestContext): string {
  const dir = scratch(t);
  plantTree(dir);
  return dir;
}

test('a backup restores exactly, with its labels, also by GNU tar', AS_ROOT, async (t) => {
  const [source, ours, theirs] = [planted(t), scratch(t), scratch(t)];
  const input = packed(source, { größe: 'groß' });
  assert.ok(input.length < MIB, 'holes are not stored');
  assert.deepEqual(await unpack(ours, input), { größe: 'groß' });
  assert.deepEqual(snapshot(ours), snapshot(source));
  const flags = ['-xp', '--warning=no-timestamp', ...XATTRS, '-C', theirs];
  const { status, stderr } = spawnSync('tar', flags, { input, encoding: 'utf8' });
  assert.deepEqual({ status, stderr }, { status: 0, stderr: '' });
  // GNU tar lets new files inherit the default ACL of `sub`.
  const outsideSub = (dir: string) =>
    Object.entries(snapshot(dir)).map(([path, found]) =>
      path.startsWith('/sub/') ? [path, { ...(found as object), xattrs: [] }] : [path, found],
    );
  assert.deepEqual(outsideSub(theirs), outsideSub(source));
});

test("GNU tar's POSIX archives restore exactly, also compressed", AS_ROOT, async (t) => {
  const [source, copy] = [planted(t), scratch(t)];
  await unpack(copy, execFileSync('tar', ['-czS', '--format=posix', ...XATTRS, '-C', source, '.']));
  assert.deepEqual(snapshot(copy), snapshot(source));
  assert.ok(allocated(join(copy, 'sparse')) < MIB / 8, 'holes are kept');
});

test("GNU tar's own format restores all that it stores", AS_ROOT, async (t) => {
  const [source, ours, theirs] = [planted(t), scratch(t), scratch(t)];
  for (let i = 0; i < 30; i++) writeAt(join(source, 'fragments'), i * 65_536, 'data');
  const input = execFileSync('tar', ['-cS', '--format=gnu', '-C', source, '.']);
  await unpack(ours, input);
  execFileSync('tar', ['-xp', '--numeric-owner', '--warning=no-timestamp', '-C', theirs], {
    input,
  });
  assert.deepEqual(snapshot(ours), snapshot(theirs));
});

test('BusyBox extracts every sparse file, long names and large IDs', AS_ROOT, (t) => {
  const [source, copy] = [planted(t), scratch(t)];
  execFileSync('busybox', ['tar', '-x', '-C', copy], { input: packed(source) });
  const paths = Object.keys(snapshot(source)).map((path) =>
    path.replace(/^\/(hole|sparse)$/, '/GNUSparseFile.0$&'),
  );
  assert.deepEqual(new Set(Object.keys(snapshot(copy))), new Set([...paths, '/GNUSparseFile.0']));
  assert.equal(fs.statSync(join(copy, 'setuid')).uid, 3_000_000);
});

test('an expanded backup is whole in BusyBox, and restores with holes', AS_ROOT, async (t) => {
  const [source, ours, theirs] = [planted(t), scratch(t), scratch(t)];
  fs.linkSync(join(source, 'hole'), join(source, 'hole-link'));
  const tar = packed(source, { größe: 'groß' });
  const input = await buffer(expandSparse(Readable.from([tar])));
  execFileSync('busybox', ['tar', '-x', '-C', theirs], { input });
  for (const name of ['sparse', 'hole', 'hole-link']) {
    execFileSync('cmp', [join(source, name), join(theirs, name)]);
  }
  assert.deepEqual(await unpack(ours, input), { größe: 'groß' });
  assert.deepEqual(snapshot(ours), snapshot(source));
  assert.ok(allocated(join(ours, 'sparse')) < MIB / 8, 'holes are kept');
  await assert.rejects(buffer(expandSparse(Readable.from([tar.subarray(0, 2_560)]))), /truncated/);
});

test(
  'the root keeps its permissions unless the archive has an entry for it',
  AS_ROOT,
  async (t) => {
    const [source, old] = [planted(t), scratch(t)];
    fs.chownSync(old, 999, 998);
    fs.chmodSync(old, 0o2770);
    setXattr(old, 'system.posix_acl_default', ACL);
    for (const [name, expected] of [
      ['empty', old],
      ['.', source],
    ] as const) {
      const copy = scratch(t);
      await unpackVolume(
        copy,
        Readable.from([execFileSync('tar', ['-cS', '-C', source, name])]),
        old,
      );
      const rootOf = (dir: string) => ({ ...(snapshot(dir)[''] as object), mtimeNs: 0 });
      assert.deepEqual(rootOf(copy), rootOf(expected));
    }
  },
);

test('a textual ACL needs numeric IDs', () => {
  assert.equal(aclFromText('user::rw-\ngroup::r--\nuser:1234:r--\nmask::r--\nother::---\n'), ACL);
  assert.equal(aclFromText('user::rw-\nuser:alice:r--\n'), undefined);
});

test('an archive that is cut anywhere is refused', AS_ROOT, async (t) => {
  const [source, copy] = [scratch(t), scratch(t)];
  fs.writeFileSync(join(source, 'file'), 'x'.repeat(600));
  const tar = packed(source);
  for (let length = 0; length < tar.length; length += 256) {
    await assert.rejects(unpack(copy, tar.subarray(0, length)), /truncated/, `${length} bytes`);
  }
  await assert.rejects(unpack(copy, gzipSync(tar).subarray(0, -4)), INVALID);
  await assert.rejects(unpack(copy, Buffer.alloc(10_240)), /no entries/);
  await assert.rejects(unpack(copy, Buffer.concat([tar, tar])), /follows its end marker/);
});

test('a damaged header gives a clear error', AS_ROOT, async (t) => {
  const [source, copy] = [scratch(t), scratch(t)];
  const tar = packed(source);
  const property = fc.asyncProperty(fc.nat(2), fc.nat(147), async (header, at) => {
    const broken = Buffer.from(tar);
    broken.writeUInt8(tar.readUInt8(header * 1_024 + at) ^ 0x55, header * 1_024 + at);
    await assert.rejects(unpack(copy, broken), INVALID);
  });
  await fc.assert(property, { seed: 28, numRuns: 30 });
});

test('paths outside the volume are refused', AS_ROOT, async (t) => {
  const outside = scratch(t);
  const canary = join(outside, 'canary');
  fs.writeFileSync(canary, 'untouched');
  fs.mkdirSync(join(outside, 'volume'));
  const exit: NewHeader = { name: 'exit', type: 'symlink', linkname: outside };
  const archives: NewHeader[][] = [
    [{ name: '../canary' }],
    [{ name: canary }],
    [exit, { name: 'exit/canary' }],
    [{ name: 'link', type: 'link', linkname: '../canary' }],
    [exit, { name: 'link', type: 'link', linkname: 'exit/canary' }],
  ];
  for (const headers of archives) {
    const tar = pack();
    for (const header of headers) tar.entry(header, '');
    tar.finalize();
    const unpacked = unpackVolume(join(outside, 'volume'), tar as unknown as AsyncIterable<Buffer>);
    await assert.rejects(unpacked, /outside the volume|through a symlink/);
  }
  assert.equal(fs.readFileSync(canary, 'utf8'), 'untouched');
  assert.equal(fs.statSync(canary).nlink, 1);
});
