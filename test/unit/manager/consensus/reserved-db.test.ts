import assert from 'node:assert/strict';
import { mkdtemp, open, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { CLUSTER_LIMITS } from '../../../../common/limits/cluster.ts';
import { silentLogger } from '../../../../common/log/logger.ts';
import { type LogDb, type LogOp, levelLogDb } from '../../../../manager/consensus/log/db.ts';
import { ReservedLogDb, type ReserveUse } from '../../../../manager/consensus/log/reserved-db.ts';
import { eventually } from '../../../support/eventually.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

const SYNC = { sync: true };
const NO_SPACE = 'IO error: 000003.log: No space left on device';
const put = (key: string, text: string): LogOp => ({ type: 'put', key, value: Buffer.from(text) });

/** LevelDB on a disk whose writes fail with `disk.error`. */
async function onDisk(t: TestContext) {
  const root = await mkdtemp(join(tmpdir(), 'reserved-db-'));
  const [dir, clock] = [join(root, 'log'), new VirtualClock()];
  const disk = { error: '', use: undefined as ReserveUse | undefined };
  const openInner = (at: string): LogDb => {
    const inner = levelLogDb(at);
    const batch: LogDb['batch'] = (ops, options) =>
      disk.error ? Promise.reject(new Error(disk.error)) : inner.batch(ops, options);
    return { ...inner, batch };
  };
  let db: LogDb | undefined;
  const restart = async (): Promise<LogDb> => {
    await db?.close();
    const onReserveUse = (use: ReserveUse | undefined): void => {
      disk.use = use;
    };
    const hasSpace = async (): Promise<boolean> => !disk.error;
    db = new ReservedLogDb({ clock, logger: silentLogger, openInner, onReserveUse, hasSpace }, dir);
    await db.open();
    return db;
  };
  t.after(async () => {
    await db?.close();
    await rm(root, { recursive: true });
  });
  const content = async (): Promise<string[]> => {
    const entries: string[] = [];
    for await (const entry of (db as LogDb).entries({ gte: 'a', lt: 'z' }))
      entries.push(String(entry));
    return entries;
  };
  return { dir, clock, disk, restart, content, db: await restart() };
}

test('batches on a full disk are replayed in order once it has space, and only once', async (t) => {
  const { clock, disk, restart, content, db } = await onDisk(t);
  await db.batch([put('a', '1'), put('b', '1')], SYNC);
  disk.error = NO_SPACE;
  await db.batch([put('a', '2'), put('c', '2')], SYNC);
  await db.batch([put('a', '3'), { type: 'del', key: 'b' }], SYNC);
  assert.equal(disk.use?.cause, NO_SPACE);
  await assert.rejects(db.put('chunk', Buffer.from('x'), SYNC), /No space/);
  await assert.rejects(db.compact(), /No space/);
  disk.error = '';
  await clock.advance(2_000);
  await eventually(() => assert.equal(disk.use, undefined));
  assert.deepEqual(await content(), ['a,3', 'c,2']);
  await db.batch([put('a', '4')], SYNC);
  await restart();
  assert.deepEqual(await content(), ['a,4', 'c,2']);
});

test('a restart replays the reserve up to a torn record, and never opens without it', async (t) => {
  const { dir, disk, restart, content, db } = await onDisk(t);
  disk.error = NO_SPACE;
  await db.batch([put('a', '1')], SYNC);
  await db.batch([put('b', 'x'.repeat(1_000))], SYNC);
  await assert.rejects(restart(), /No space/);
  assert.ok((await stat(join(dir, 'RESERVE'))).size < 2_000, 'the unused part makes room');
  const file = await open(join(dir, 'RESERVE'), 'r+');
  await file.write(Buffer.alloc(512), 0, 512, 512);
  await file.close();
  disk.error = '';
  await restart();
  assert.deepEqual(await content(), ['a,1']);
});

test('the reserve runs low and then out; other errors never use it', async (t) => {
  const { disk, db } = await onDisk(t);
  disk.error = 'IO error: Input/output error';
  await assert.rejects(db.batch([put('a', '1')], SYNC), /Input\/output/);
  disk.error = NO_SPACE;
  const large = [put('a', 'x'.repeat(CLUSTER_LIMITS.raftReserve.max / 4))];
  await db.batch(large, SYNC);
  assert.equal(disk.use?.isLow, false);
  await db.batch(large, SYNC);
  assert.equal(disk.use?.isLow, true);
  await assert.rejects(db.batch(large, SYNC), /No space/);
});
