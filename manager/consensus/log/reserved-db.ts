import { statfs } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock, Timer } from '../../../common/async/clock.ts';
import { Mutex } from '../../../common/async/semaphore.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import { errorCode } from '../../../common/base/system-errors.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import type { Logger } from '../../../common/log/logger.ts';
import { isOutOfSpace } from '../../../common/system/storage/damage.ts';
import { hasDiskSpace } from '../../../common/system/storage/free-space.ts';
import {
  type KeyRange,
  type LogDb,
  type LogOp,
  levelLogDb,
  type OpenLogDb,
  syncLevelLogs,
} from './db.ts';
import { ReserveFile } from './reserve-file.ts';

/** The reserve's size on a small file system. */
const RESERVE_SHARE = 1 / 64;
/** The rest of the reserve is for removals. */
const LOW_SHARE = 1 / 2;
const RECHECK_MS = 2_000;

/** The log's disk is full, and its writes go to the reserve. */
export interface ReserveUse {
  /** The error of the write that found the disk full. */
  readonly cause: string;
  /** Milliseconds since the epoch. */
  readonly since: number;
  readonly isLow: boolean;
}

export interface ReservedLogDbComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Undefined when the disk has space again. */
  readonly onReserveUse?: (use: ReserveUse | undefined) => void;
  readonly openInner?: OpenLogDb;
  readonly hasSpace?: (dir: string) => Promise<boolean>;
}

/**
 * A log database that survives a full disk: batches then go to a `ReserveFile`, and are replayed
 * once there is space. Freeing a reserve would not do, since the writer that filled the disk takes
 * freed blocks at once.
 *
 * Invariant: the database gets no other write while the reserve holds a batch. `keys` and `entries`
 * do not see the reserve, and `put` never writes to it.
 */
export class ReservedLogDb implements LogDb {
  readonly #components: ReservedLogDbComponents;
  readonly #dir: string;
  readonly #lock = new Mutex();
  #db: LogDb;
  #reserve: ReserveFile | undefined;
  #full: { readonly error: unknown; readonly since: number } | undefined;
  #recheck: Timer | undefined;

  constructor(components: ReservedLogDbComponents, dir: string) {
    this.#components = components;
    this.#dir = dir;
    this.#db = (components.openInner ?? levelLogDb)(dir);
  }

  /** LevelDB writes when it opens. If the disk is too full for that, the reserve's unused part is freed. */
  async open(): Promise<void> {
    try {
      await this.#open();
    } catch (error) {
      if (!isOutOfSpace(errorMessage((error as Error).cause ?? error))) throw error;
      // A new log has no reserve.
      const reserve = await ReserveFile.open(this.#reservePath).catch(() => Promise.reject(error));
      await reserve.shrink().finally(() => reserve.close());
      this.#db = (this.#components.openInner ?? levelLogDb)(this.#dir);
      await this.#open();
    }
  }

  close(): Promise<void> {
    return this.#lock.run(async () => {
      const reserve = this.#reserve;
      this.#reserve = undefined;
      this.#recheck?.cancel();
      await reserve?.close();
      await this.#db.close();
    });
  }

  /** Sees the reserve, or a key rotation could write an outdated value back after the replay. */
  get(key: string): Promise<Buffer | undefined> {
    return this.#read(async () => {
      const last = this.#reserve?.batches.flat().findLast((op) => op.key === key);
      if (!last) return this.#db.get(key);
      return last.type === 'put' ? last.value : undefined;
    });
  }

  keys(range?: KeyRange): Promise<string[]> {
    return this.#read(() => this.#db.keys(range));
  }

  entries(range: KeyRange): AsyncIterable<readonly [key: string, value: Buffer]> {
    return this.#db.entries(range);
  }

  put(key: string, value: Buffer, options: { readonly sync: boolean }): Promise<void> {
    return this.#lock.run(() => this.#write(() => this.#db.put(key, value, options)));
  }

  compact(): Promise<void> {
    return this.#lock.run(() => this.#write(() => this.#db.compact()));
  }

  /** Skipped on a nearly full disk, because LevelDB writes new tables before it deletes old ones. */
  async vacuum(): Promise<void> {
    const { hasSpace = hasDiskSpace } = this.#components;
    if ((await hasSpace(this.#dir)) && !this.#full) await this.#db.vacuum?.();
  }

  batch(ops: readonly LogOp[], options: { readonly sync: boolean }): Promise<void> {
    return this.#lock.run(async () => {
      try {
        await this.#write(() => this.#db.batch(ops, options));
      } catch (error) {
        if (!this.#full || !this.#reserve) throw error;
        // A power failure must not keep this batch and lose an earlier, unsynced one.
        if (this.#reserve.batches.length === 0) await syncLevelLogs(this.#dir);
        if (!(await this.#reserve.append(ops))) throw error;
        this.#report();
      }
    });
  }

  /** Inside the database's directory, so that it is never replayed into another log. */
  get #reservePath(): string {
    return join(this.#dir, 'RESERVE');
  }

  async #open(): Promise<void> {
    await this.#db.open();
    try {
      this.#reserve = await ReserveFile.open(this.#reservePath);
      await this.#replay(this.#reserve);
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  /** The database is reopened only while the disk is full, and stays closed if that fails. */
  #read<T>(read: () => Promise<T>): Promise<T> {
    const full = this.#full;
    if (!full) return read();
    return this.#lock.run(read).catch((error: unknown) => {
      throw errorCode(error) === 'LEVEL_DATABASE_NOT_OPEN' ? full.error : error;
    });
  }

  /** After a failed write, LevelDB could not read back what it appends next. */
  async #write(write: () => Promise<void>): Promise<void> {
    if (this.#full) throw this.#full.error;
    try {
      await write();
    } catch (error) {
      if (!isOutOfSpace(errorMessage(error))) throw error;
      const { clock, logger } = this.#components;
      logger.error({ err: errorMessage(error) }, 'the disk is full, using the raft log reserve');
      this.#full = { error, since: clock.now() };
      this.#report();
      this.#awaitSpace();
      throw error;
    }
  }

  #awaitSpace(): void {
    const { clock, logger } = this.#components;
    const recover = async (): Promise<void> => {
      await this.#recover().catch((error: unknown) =>
        logger.warn({ err: errorMessage(error) }, 'failed to replay the raft log reserve'),
      );
      if (this.#full && this.#reserve) this.#awaitSpace();
    };
    this.#recheck = clock.setTimer(RECHECK_MS, () => void this.#lock.run(recover));
  }

  async #recover(): Promise<void> {
    const { hasSpace = hasDiskSpace, openInner = levelLogDb, logger } = this.#components;
    if (!this.#reserve || !(await hasSpace(this.#dir))) return;
    await this.#db.close();
    this.#db = openInner(this.#dir);
    await this.#db.open();
    await this.#replay(this.#reserve);
    this.#full = undefined;
    logger.info('the disk has space again, replayed the raft log reserve');
    this.#report();
  }

  /** Idempotent, so a crash before `clear` is harmless. */
  async #replay(reserve: ReserveFile): Promise<void> {
    if (reserve.batches.length > 0) await this.#db.batch(reserve.batches.flat(), { sync: true });
    await reserve.clear();
    await this.#allocate(reserve).catch((error: unknown) => {
      const err = errorMessage(error);
      this.#components.logger.warn({ err }, 'failed to allocate the raft log reserve');
    });
  }

  async #allocate(reserve: ReserveFile): Promise<void> {
    const { blocks, bsize } = await statfs(this.#dir);
    const wanted = Math.min(CLUSTER_LIMITS.raftReserve.max, blocks * bsize * RESERVE_SHARE);
    await reserve.grow(Math.floor(wanted));
  }

  #report(): void {
    const full = this.#full;
    const isLow = (this.#reserve?.usedShare ?? 0) >= LOW_SHARE;
    this.#components.onReserveUse?.(
      full && { cause: errorMessage(full.error), since: full.since, isLow },
    );
  }
}
