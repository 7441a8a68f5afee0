import { mkdir, open, readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Level } from 'level';
import { errorCode, ignoreMissing } from '../../../common/base/system-errors.ts';
import { checkLevelFiles } from '../../../common/system/storage/level-files.ts';
import { WriteMark } from '../../../common/system/storage/write-mark.ts';

export type LogOp =
  | { readonly type: 'put'; readonly key: string; readonly value: Buffer }
  | { readonly type: 'del'; readonly key: string };

export interface KeyRange {
  readonly gte: string;
  readonly lt: string;
}

/**
 * The log's storage interface: ordered keys and atomic batches. A crash may lose a write without
 * `sync`, and all later ones; a torn write is dropped entirely.
 */
export interface LogDb {
  /** Rejects when data from a synced write is missing. */
  open(): Promise<void>;
  close(): Promise<void>;
  get(key: string): Promise<Buffer | undefined>;
  put(key: string, value: Buffer, options: { readonly sync: boolean }): Promise<void>;
  batch(ops: readonly LogOp[], options: { readonly sync: boolean }): Promise<void>;
  keys(range?: KeyRange): Promise<string[]>;
  /** In key order. */
  entries(range: KeyRange): AsyncIterable<readonly [key: string, value: Buffer]>;
  /**
   * Drops overwritten values and makes all earlier writes durable: LevelDB moves them into tables
   * and syncs those before it drops anything.
   */
  compact(): Promise<void>;
  /** Frees the disk space of deleted values, beside other calls. The next write reports a failure. */
  vacuum?(): Promise<void>;
}

export type OpenLogDb = (dir: string) => LogDb;

const WRITE_BUFFER_BYTES = 8 * 1024 * 1024;

/** Sorts before all keys of the log. */
const COUNT_KEY = '#synced';
const OWN_KEYS = { gte: '$', lt: '~' };

/** LevelDB in `dir`, which is created if missing; `<dir>.mark` is its `WriteMark`. */
export function levelLogDb(dir: string): LogDb {
  const mark = new WriteMark(`${dir}.mark`);
  // Created in `open`: Level opens itself on construction, and the files must be checked first.
  let db!: Level<string, Buffer>;
  return {
    async open() {
      await mkdir(dirname(dir), { recursive: true, mode: 0o700 });
      // With `recursive`, a full disk would be reported as ENOENT.
      await mkdir(dir, { mode: 0o700 }).catch((error: unknown) => {
        if (errorCode(error) !== 'EEXIST') throw error;
      });
      await checkLevelFiles(dir);
      db = new Level(dir, {
        valueEncoding: 'buffer',
        compression: false,
        writeBufferSize: WRITE_BUFFER_BYTES,
      });
      await db.open();
      try {
        await mark.open(await db.get(COUNT_KEY));
      } catch (error) {
        await db.close();
        throw error;
      }
    },
    async close() {
      await db?.close();
      await mark.close();
    },
    get: (key) => db.get(key),
    put: (key, value, options) => db.put(key, value, options),
    async batch(ops, options) {
      if (!options.sync) return db.batch([...ops], options);
      const counted = { type: 'put', key: COUNT_KEY, value: mark.next() } as const;
      await db.batch([...ops, counted], options);
      mark.wrote(options);
    },
    keys: (range) => db.keys(range ?? OWN_KEYS).all(),
    entries: (range) => db.iterator(range),
    vacuum: () => compactAll(db),
    async compact() {
      const old = await logFiles(dir);
      await compactAll(db);
      // `compactRange` hides errors. The next write reports them, unless no new log file was created.
      await this.batch([], { sync: true });
      if ((await logFiles(dir)).some((name) => old.includes(name)))
        throw new Error(`${dir} could not be compacted: its disk may be full`);
    },
  };
}

/** Makes the unsynced writes durable without LevelDB, which may refuse all calls after a failed one. */
export async function syncLevelLogs(dir: string): Promise<void> {
  for (const name of await logFiles(dir)) {
    const file = await open(join(dir, name)).catch(ignoreMissing);
    await file?.datasync().finally(() => file.close());
  }
}

/** LevelDB has `compactRange`, but the generic `level` interface does not. */
function compactAll(db: Level<string, Buffer>): Promise<void> {
  const native = db as unknown as { compactRange(start: string, end: string): Promise<void> };
  return native.compactRange('', OWN_KEYS.lt);
}

async function logFiles(dir: string): Promise<string[]> {
  return (await readdir(dir)).filter((name) => name.endsWith('.log'));
}
