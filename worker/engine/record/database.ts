import { mkdir } from 'node:fs/promises';
import { Level } from 'level';
import { Mutex } from '../../../common/async/semaphore.ts';
import { errorMessage, isSwarmError, SwarmError } from '../../../common/base/errors.ts';
import { parseJson, stringifyJson } from '../../../common/formats/json/exact.ts';
import { FREE_OWN_SPACE } from '../../../common/remedies/disk-space.ts';
import {
  checksumOfRecord,
  decodeRecord,
  encodeRecord,
} from '../../../common/system/storage/checksum.ts';
import { damagedFile, isDiskError } from '../../../common/system/storage/damage.ts';
import { checkLevelFiles } from '../../../common/system/storage/level-files.ts';
import type { StoredFormat } from '../../../common/system/storage/stored-format.ts';
import { WriteMark } from '../../../common/system/storage/write-mark.ts';
import { isDiskFull } from '../../runtime/image/store/disk-full.ts';
import type { VolumeInfo } from '../types.ts';
import { CONTAINER_FORMAT, VOLUME_FORMAT } from './formats.ts';
import { claimLevel } from './level-version.ts';
import type { ContainerRecord } from './record.ts';

const CONTAINER_PREFIX = 'container/';
const VOLUME_PREFIX = 'volume/';
const END = '\xff';
const COUNT_KEY = '#written';
/** Of the keys and checksums. Each record has a version of its own, and is migrated when it is read. */
const LAYOUT_VERSION = 1;

/** Whether a write is on disk when it is done, or may be lost in a power failure. */
interface Durability {
  readonly sync: boolean;
}

type Operation = { type: 'put'; key: string; value: Buffer } | { type: 'del'; key: string };

interface Batch {
  readonly ops: Operation[];
  sync: boolean;
}

/**
 * The engine's memory across restarts: containers and volumes as JSON, each with a checksum.
 * `<path>.mark` is its `WriteMark`: a container without a record would be taken for one that was only
 * half made, and be removed, so that nothing is done with a database that lost some.
 *
 * Beside the count, each write stores the sum (exclusive or) of the checksums of all records. LevelDB
 * passes over what is damaged in its log and goes on behind it; the sum tells that something is
 * missing, or older than it was.
 */
export class EngineDatabase {
  readonly #path: string;
  /** Made when it is opened: it would begin by itself, and the files are to be looked at before. */
  #level!: Level<string, Buffer>;
  readonly #mark: WriteMark;
  /** The checksum of each record that is stored, by key. */
  readonly #sums = new Map<string, number>();
  /** Their exclusive or. */
  #sum = 0;
  /** Writes count, so they are made one after the other. */
  readonly #writing = new Mutex();
  /** The write that has not begun yet. */
  #next: { readonly batch: Batch; readonly done: Promise<void> } | undefined;
  /** A write failed, e.g. for want of room: what LevelDB would append next could not be read again. */
  #spoiled = false;
  /** A late write must not reopen the database. */
  #isClosed = false;

  constructor(init: { path: string }) {
    this.#path = init.path;
    this.#mark = new WriteMark(`${init.path}.mark`);
  }

  /** Throws SWM_DAMAGED when something that was written is missing, and SWM_NEWER_FORMAT. */
  async open(): Promise<void> {
    this.#isClosed = false;
    try {
      // LevelDB would make it readable by everybody.
      await mkdir(this.#path, { recursive: true, mode: 0o700 });
      await checkLevelFiles(this.#path);
      this.#level = new Level(this.#path, { valueEncoding: 'buffer' });
      await this.#level.open();
      await claimLevel(this.#level, LAYOUT_VERSION);
      const [count, sum] = split(await this.#level.get(COUNT_KEY));
      await this.#mark.open(count);
      await this.#checkSum(sum);
    } catch (error) {
      await this.#level?.close().catch(() => undefined);
      throw isSwarmError(error) ? error : this.#openError(error);
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#level?.close();
    await this.#mark.close();
  }

  containers(): Promise<ContainerRecord[]> {
    return this.#values(CONTAINER_PREFIX, CONTAINER_FORMAT);
  }

  /** A new record is to be synced; what it changes to is less than what is lost with the power. */
  putContainer(record: ContainerRecord, durability: Durability): Promise<void> {
    return this.#put(CONTAINER_PREFIX + record.id, CONTAINER_FORMAT.stamp(record), durability);
  }

  deleteContainer(id: string): Promise<void> {
    return this.#delete(CONTAINER_PREFIX + id);
  }

  volumes(): Promise<VolumeInfo[]> {
    return this.#values(VOLUME_PREFIX, VOLUME_FORMAT);
  }

  putVolume(volume: VolumeInfo): Promise<void> {
    return this.#put(VOLUME_PREFIX + volume.name, VOLUME_FORMAT.stamp(volume), { sync: true });
  }

  deleteVolume(name: string): Promise<void> {
    return this.#delete(VOLUME_PREFIX + name);
  }

  async #values<T extends object>(prefix: string, format: StoredFormat<T>): Promise<T[]> {
    const range = { gte: prefix, lt: prefix + END };
    const entries = await this.#level
      .iterator(range)
      .all()
      .catch((error) => {
        throw this.#openError(error);
      });
    return entries.map(([key, stored]) => {
      const data = decodeRecord(key, stored);
      if (!data) throw this.#damaged(`the record "${key}" fails its checksum`);
      return format.load(() => parseJson(data.toString()), {
        name: `the record "${key}" of ${this.#path}`,
        damaged: (what) => this.#damaged(`the record "${key}" is invalid: ${what}`),
      });
    });
  }

  async #checkSum(stored: number): Promise<void> {
    this.#sums.clear();
    this.#sum = 0;
    for await (const [key, record] of this.#level.iterator({ gt: COUNT_KEY })) {
      this.#setSum(key, checksumOfRecord(record));
    }
    if (this.#sum !== stored) throw new Error('records are missing or out of date');
  }

  #put(key: string, value: object, durability: Durability): Promise<void> {
    const data = encodeRecord(key, Buffer.from(stringifyJson(value)));
    return this.#write({ type: 'put', key, value: data }, durability);
  }

  #delete(key: string): Promise<void> {
    return this.#write({ type: 'del', key }, { sync: true });
  }

  /** Operations that arrive before a write begins share it, and its sync. */
  #write(op: Operation, { sync }: Durability): Promise<void> {
    if (!this.#next) {
      const batch: Batch = { ops: [], sync: false };
      const done = this.#writing.run(async () => {
        await Promise.resolve(); // `#next` is set by then.
        this.#next = undefined;
        await this.#writeBatch(batch).catch((error: Error) => {
          throw this.#diskFullError(error) ?? error;
        });
      });
      this.#next = { batch, done };
    }
    const { batch, done } = this.#next;
    batch.ops.push(op);
    batch.sync ||= sync;
    return done;
  }

  async #writeBatch({ ops, sync }: Batch): Promise<void> {
    if (this.#spoiled && !this.#isClosed) await this.#reopen();
    const before = new Map(ops.map(({ key }) => [key, this.#sums.get(key)]));
    const count = this.#mark.next();
    for (const op of ops)
      this.#setSum(op.key, op.type === 'put' ? checksumOfRecord(op.value) : undefined);
    const value = join(count, this.#sum);
    try {
      await this.#level.batch([...ops, { type: 'put', key: COUNT_KEY, value }], { sync });
    } catch (error) {
      this.#spoiled = true;
      for (const [key, sum] of before) this.#setSum(key, sum);
      throw error;
    }
    this.#mark.wrote({ sync });
  }

  #setSum(key: string, sum: number | undefined): void {
    this.#sum = (this.#sum ^ (this.#sums.get(key) ?? 0) ^ (sum ?? 0)) >>> 0;
    if (sum === undefined) this.#sums.delete(key);
    else this.#sums.set(key, sum);
  }

  /** LevelDB begins another file then, with all that can be read of the one before. */
  async #reopen(): Promise<void> {
    await this.#level.close();
    await this.#level.open();
    this.#spoiled = false;
  }

  #diskFullError(error: Error): SwarmError | undefined {
    if (!isDiskFull(error.cause ?? error)) return undefined;
    return new SwarmError('SWM_RESOURCE_EXHAUSTED', `No space left on device for ${this.#path}.`, {
      hint: FREE_OWN_SPACE,
      cause: error,
    });
  }

  /** What LevelDB says of its files. */
  #openError(error: unknown): SwarmError {
    const cause = (error as { cause?: { code?: string } }).cause;
    if (cause?.code === 'LEVEL_LOCKED') {
      return new SwarmError('SWM_CONFLICT', `Another process has ${this.#path} open.`, {
        hint: 'Stop the other swarmd that uses this state directory.',
        cause: error,
      });
    }
    const message = errorMessage(cause ?? error);
    if (!isDiskError(message)) return this.#damaged(message, error);
    return new SwarmError('SWM_UNAVAILABLE', `${this.#path} cannot be opened: ${message}`, {
      hint: 'Free up disk space or repair the disk, then restart swarmd.',
      cause: error,
    });
  }

  #damaged(what: string, cause?: unknown): SwarmError {
    return damagedFile(this.#path, what, {
      hint:
        'Restore this directory. To continue without it, delete it and its .mark file: the containers on this ' +
        'node are then removed, service tasks are recreated, and volume data is kept.',
      cause,
    });
  }
}

const SUM_SIZE = 4;

/** What is stored under the key of the count: the sum, then what the mark has. */
function join(count: Buffer, sum: number): Buffer {
  const value = Buffer.alloc(SUM_SIZE + count.length);
  value.writeUInt32BE(sum);
  count.copy(value, SUM_SIZE);
  return value;
}

function split(value: Buffer | undefined): [count: Buffer | undefined, sum: number] {
  if (!value || value.length < SUM_SIZE) return [value, 0];
  return [value.subarray(SUM_SIZE), value.readUInt32BE()];
}
