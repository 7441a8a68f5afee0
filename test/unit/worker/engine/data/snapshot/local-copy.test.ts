import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import koffi from 'koffi';
import { measure } from '../../../../../../worker/engine/data/snapshot/local-copy.ts';
import { stampOf, summarize } from '../../../../../../worker/engine/data/transfer/tree-summary.ts';
import { statChild } from '../../../../../../worker/runtime/system/file-syscalls.ts';
import { HeldFile, using } from '../../../../../../worker/runtime/system/held-file.ts';
import { AS_ROOT, allocated, MIB, plantTree, scratch, writeAt } from '../transfer/trees.ts';
import { CopyPair, checkRandomEdits } from './copy-pair.ts';

test('a snapshot keeps every kind of file and its metadata', AS_ROOT, async (t) => {
  const pair = new CopyPair(scratch(t));
  plantTree(pair.source);
  await pair.sync();
  assert.ok(allocated(join(pair.copy, 'sparse')) < MIB / 8, 'holes are kept');
  const { bytes, files } = summarize(pair.source);
  assert.deepEqual(measure(pair.source), { bytes, files });
});

test('the next snapshot writes only what changed', AS_ROOT, async (t) => {
  const pair = new CopyPair(scratch(t));
  const big = join(pair.source, 'big');
  fs.writeFileSync(big, Buffer.alloc(3 * MIB, 1));
  await pair.sync();
  assert.equal(await pair.sync(), 0);
  assert.ok((await pair.sync(() => writeAt(big, MIB, 'x'))) < 32 * 1024);
  const stats = using(HeldFile.at(pair.source), ({ fd }) => statChild(fd, 'big'))!;
  assert.equal(stampOf({ stats }), stampOf({ stats: fs.statSync(big, { bigint: true }) }));
});

test('the final pass notices a write through a mapping that was dirty', AS_ROOT, async (t) => {
  const pair = new CopyPair(scratch(t));
  const libc = koffi.load(null as unknown as string);
  const mmap = libc.func('void *mmap(void *, size_t, int protection, int flags, int fd, long)');
  const memset = libc.func('void *memset(void *, int, size_t)');
  const [READ_WRITE, SHARED, PAGE] = [3, 1, 4_096];
  const fd = fs.openSync(join(pair.source, 'mapped'), 'w+');
  fs.ftruncateSync(fd, PAGE);
  const page = mmap(null, PAGE, READ_WRITE, SHARED, fd, 0);
  t.after(() => libc.func('int munmap(void *, size_t)')(page, PAGE));
  fs.closeSync(fd);
  memset(page, 1, PAGE);
  await pair.sync(() => memset(page, 2, PAGE));
});

test('after any edits and interruptions, a snapshot is an exact copy', AS_ROOT, (t) =>
  checkRandomEdits(scratch(t), false, 8),
);
