import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { type TestContext, test } from 'node:test';
import koffi from 'koffi';
import { drain } from '../../../../../../worker/engine/data/process-operations.ts';
import { decodeFrames, encodeFrame } from '../../../../../../worker/engine/data/transfer/frames.ts';
import { receiveChanges } from '../../../../../../worker/engine/data/transfer/receive/receiver.ts';
import { RACY_MS } from '../../../../../../worker/engine/data/transfer/send/file-stamp.ts';
import { sendChanges } from '../../../../../../worker/engine/data/transfer/send/sender.ts';
import {
  dataPath,
  indexPath,
  readIndex,
  rebuildIndex,
} from '../../../../../../worker/engine/data/transfer/staged-index.ts';
import { walk } from '../../../../../../worker/engine/files/tree/walk.ts';
import { setMtime } from '../../../../../../worker/runtime/system/file-syscalls.ts';
import fc from '../../../../../support/fast-check.ts';
import { applyEdits, someEdits } from './edits.ts';
import {
  AS_ROOT,
  allocated,
  awaitNextCtime,
  MIB,
  plantTree,
  scratch,
  snapshot,
  writeAt,
} from './trees.ts';

/** A source and its staged copy. */
class Pair {
  readonly dir: string;
  readonly source: string;
  readonly staging: string;
  readonly copy: string;

  constructor(t: TestContext) {
    this.dir = scratch(t);
    this.source = join(this.dir, 'source');
    this.staging = join(this.dir, 'staging');
    this.copy = dataPath(this.staging);
    for (const dir of [this.source, this.copy]) fs.mkdirSync(dir, { recursive: true });
  }

  /** With `isSettled`, the sender's clock says that the last change was long ago. */
  async changes(isSettled = true): Promise<Buffer[]> {
    if (!fs.existsSync(indexPath(this.staging))) await rebuildIndex(this.staging);
    const index = await readIndex(fs.createReadStream(indexPath(this.staging)));
    if (isSettled) awaitNextCtime(this.dir);
    const now = isSettled ? Date.now() + 2 * RACY_MS : 0;
    const options = { dir: this.source, isFinal: true, origin: { labels: {}, transfers: [] } };
    return Readable.from(sendChanges(options, index, () => now)).toArray();
  }

  async apply(frames: readonly Buffer[]): Promise<void> {
    await drain(receiveChanges(this.staging, Readable.from(frames)), () => {});
  }

  /** Runs a pass, checks its result, and returns what it sent. */
  async sync(isSettled = true): Promise<{ entries: string[]; bytes: number }> {
    const frames = await this.changes(isSettled);
    await this.apply(frames);
    assert.deepEqual(snapshot(this.copy), snapshot(this.source));
    const sent = { entries: [] as string[], bytes: 0 };
    for await (const [frame, body] of decodeFrames(Readable.from(frames))) {
      if (frame.op === 'entry') sent.entries.push(frame.entry.path);
      sent.bytes += body.length;
    }
    return sent;
  }
}

test('a copy keeps every kind of file and its metadata', AS_ROOT, async (t) => {
  const pair = new Pair(t);
  plantTree(pair.source);
  await pair.sync();
  assert.ok(allocated(join(pair.copy, 'sparse')) < MIB / 8, 'holes are kept');
});

test('later passes send only what changed', AS_ROOT, async (t) => {
  const pair = new Pair(t);
  const big = join(pair.source, 'big');
  fs.writeFileSync(big, Buffer.alloc(3 * MIB, 1));
  fs.writeFileSync(join(pair.source, 'small'), 'small');
  await pair.sync();
  assert.deepEqual(await pair.sync(), { entries: [], bytes: 0 });
  const { mtimeNs } = fs.statSync(big, { bigint: true });
  writeAt(big, MIB + 5, 'same size and mtime');
  setMtime(big, mtimeNs);
  assert.deepEqual(await pair.sync(), { entries: ['big'], bytes: MIB });
});

test('a file with a racy timestamp is read again, though it looks the same', AS_ROOT, async (t) => {
  const pair = new Pair(t);
  fs.writeFileSync(join(pair.source, 'file'), 'data');
  await pair.sync(false);
  assert.deepEqual(await pair.sync(), { entries: ['', 'file'], bytes: 0 });
});

test('a write through a mapping that was already dirty is noticed', AS_ROOT, async (t) => {
  const pair = new Pair(t);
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
  const frames = await pair.changes();
  // Before the receiver's syncfs, which would clean the page on this shared filesystem.
  memset(page, 2, PAGE);
  await pair.apply(frames);
  assert.equal((await pair.sync()).bytes, PAGE);
});

test('an interrupted pass resumes within a file', AS_ROOT, async (t) => {
  const pair = new Pair(t);
  fs.writeFileSync(join(pair.source, 'big'), Buffer.alloc(4 * MIB, 1));
  const frames = await pair.changes();
  await assert.rejects(pair.apply(frames.slice(0, -2)), { code: 'SWM_UNAVAILABLE' });
  assert.equal((await pair.sync()).bytes, MIB);
});

test('data that was damaged in transit fails the verification', AS_ROOT, async (t) => {
  const pair = new Pair(t);
  fs.writeFileSync(join(pair.source, 'file'), 'precious');
  const frames = await pair.changes();
  frames
    .find((frame) => frame.includes('precious'))
    ?.reverse()
    .fill('X', 0, 1)
    .reverse();
  await assert.rejects(pair.apply(frames), { code: 'SWM_DAMAGED', message: /"file"/ });
  await pair.sync();
});

test('changes for an outdated index are refused', AS_ROOT, async (t) => {
  const pair = new Pair(t);
  const outdated = await pair.changes();
  await pair.sync();
  await assert.rejects(pair.apply(outdated), { code: 'SWM_UNAVAILABLE' });
});

test('a directory that becomes a symlink during the walk is not followed', (t) => {
  const { dir, source } = new Pair(t);
  fs.mkdirSync(join(dir, 'outside'));
  fs.writeFileSync(join(dir, 'outside/canary'), '');
  for (const name of ['a', 'b']) fs.mkdirSync(join(source, name));
  const seen: string[] = [];
  for (const { path, type } of walk(source)) {
    seen.push(`${type} ${path}`);
    if (path !== 'a') continue;
    for (const name of ['a', 'b']) {
      fs.renameSync(join(source, name), join(source, `${name}.old`));
      fs.symlinkSync(join(dir, 'outside'), join(source, name));
    }
  }
  assert.deepEqual(seen, ['directory ', 'directory a', 'symlink b']);
});

test('the receiver removes nothing outside its directory', AS_ROOT, async (t) => {
  const pair = new Pair(t);
  const canary = join(pair.dir, 'canary');
  fs.writeFileSync(canary, '');
  fs.symlinkSync(pair.dir, join(pair.source, 'out'));
  for (const path of ['../../canary', 'out/canary']) {
    const frames = [...(await pair.changes()), encodeFrame({ op: 'remove', path })];
    await pair.apply(frames).catch(() => {});
    assert.ok(fs.existsSync(canary), path);
  }
});

test('after any edits and interruptions, a pass yields an exact copy', AS_ROOT, async (t) => {
  const round = fc.record({
    edits: someEdits,
    isSettled: fc.boolean(),
    cutAt: fc.option(fc.nat(12), { freq: 2 }),
  });
  const property = fc.asyncProperty(
    fc.array(round, { minLength: 3, maxLength: 5 }),
    async (rounds) => {
      const pair = new Pair(t);
      fs.mkdirSync(join(pair.source, 'd'));
      for (const { cutAt, edits, isSettled } of rounds) {
        applyEdits(pair.source, edits);
        if (cutAt === null) await pair.sync(isSettled);
        else {
          const frames = (await pair.changes(isSettled)).slice(0, -1).slice(0, cutAt);
          await assert.rejects(pair.apply(frames), { code: 'SWM_UNAVAILABLE' });
        }
      }
      await pair.sync();
    },
  );
  await fc.assert(property, { seed: 28, numRuns: Number(process.env['SWARM_TEST_RUNS'] ?? 15) });
});
