import { type FileHandle, open, readFile } from 'node:fs/promises';
import { systemClock } from '../../async/clock.ts';
import { Throttle } from '../../async/throttle.ts';
import { ignoreMissing } from '../../base/system-errors.ts';
import { writeFileAtomic } from './atomic-file.ts';
import { checksumOf } from './checksum.ts';

/** During a burst of writes, the mark is updated this often. */
const UPDATE_INTERVAL_MS = 20;

/**
 * Detects lost writes in a database. LevelDB opens silently when the tail of its log is damaged or
 * missing, treating it as a write interrupted by a crash. So every write also stores a write count,
 * and a small file beside the database, the mark, records the count that was reached. A database
 * whose count is below its mark has lost writes.
 *
 *   await mark.open(await db.get(KEY));        // throws if something is missing
 *   await db.batch([..., put(KEY, mark.next())], { sync });
 *   mark.wrote({ sync });
 *
 * Unsynced writes may be lost in a power failure, so they are expected only until the next reboot.
 *
 * Invariant: the mark is never ahead of the disk, so there are no false positives. It may lag by the
 * last writes before a crash, because it is updated asynchronously, and by a few seconds after a power
 * failure, because it is not synced before `close`. Writes must not be concurrent.
 */
export class WriteMark {
  readonly #path: string;
  #bootId = '';
  #file: FileHandle | undefined;
  /** The number of the next write, or of the one in progress. */
  #count = 0;
  #synced = 0;
  /** The number of the last completed write. */
  #completed = 0;
  #written = '';
  #writing: Promise<void> | undefined;
  #failure: unknown;
  readonly #updates = new Throttle(systemClock, UPDATE_INTERVAL_MS, () => {
    this.#writing ??= this.#write().finally(() => {
      this.#writing = undefined;
    });
  });

  constructor(path: string) {
    this.#path = path;
  }

  /**
   * `stored` is the database's value under its count key. Throws an Error that says how many writes
   * were lost. A missing or unreadable mark is recreated.
   */
  async open(stored: Uint8Array | undefined): Promise<void> {
    const count = stored === undefined ? 0 : parseCount(Buffer.from(stored).toString('latin1'));
    if (count === undefined) throw new Error('its write count is unreadable');
    this.#bootId = (await readFile('/proc/sys/kernel/random/boot_id', 'latin1')).trim();
    const mark = parseMark(await readFile(this.#path, 'latin1').catch(ignoreMissing));
    const expected = (mark?.bootId === this.#bootId ? mark.count : mark?.synced) ?? 0;
    if (expected > count) {
      const found = stored === undefined ? 'is empty' : `has only the first ${count}`;
      throw new Error(`${expected} writes were made to it, and it ${found}`);
    }
    // The count that was found is the new baseline; it may not be synced yet.
    this.#count = this.#completed = count;
    this.#synced = Math.min(count, mark?.synced ?? 0);
    this.#written = this.#text();
    await writeFileAtomic(this.#path, this.#written);
    this.#file = await open(this.#path, 'r+');
  }

  /** The value to store under the count key in the next write. */
  next(): Buffer {
    if (this.#failure !== undefined) throw this.#failure;
    this.#count++;
    return Buffer.from(formatCount(this.#count), 'latin1');
  }

  /** Records that the write completed and, with `sync`, that it and all earlier writes are durable. */
  wrote({ sync }: { readonly sync: boolean }): void {
    if (sync) this.#synced = this.#count;
    this.#completed = this.#count;
    this.#updates.request();
  }

  async close(): Promise<void> {
    this.#updates.flush();
    await this.#writing;
    const file = this.#file;
    this.#file = undefined;
    if (!file) return;
    try {
      await file.sync();
    } finally {
      await file.close();
    }
  }

  /** Overwrites in place. The mark is smaller than a sector, so the write is atomic. */
  async #write(): Promise<void> {
    try {
      for (let text = this.#text(); text !== this.#written && this.#file; text = this.#text()) {
        await this.#file.write(text, 0, 'latin1');
        this.#written = text;
      }
    } catch (error) {
      // Reported to the next writer: a disk that fails this write is unreliable.
      this.#failure = error;
    }
  }

  #text(): string {
    return formatMark({ count: this.#completed, synced: this.#synced, bootId: this.#bootId });
  }
}

interface Mark {
  readonly count: number;
  readonly synced: number;
  /** Identifies the boot during which `count` was reached. */
  readonly bootId: string;
}

const DIGITS = 16;

function formatCount(count: number): string {
  return withChecksum(digitsOf(count));
}

function formatMark({ count, synced, bootId }: Mark): string {
  return withChecksum(`${digitsOf(count)} ${digitsOf(synced)} ${bootId}`);
}

/** Undefined unless `text` is an output of `formatCount`. */
function parseCount(text: string): number | undefined {
  const count = Number(text.slice(0, DIGITS));
  return formatCount(count) === text ? count : undefined;
}

function parseMark(text = ''): Mark | undefined {
  const [count, synced, bootId = ''] = text.split(' ');
  const mark = { count: Number(count), synced: Number(synced), bootId };
  return formatMark(mark) === text ? mark : undefined;
}

function digitsOf(count: number): string {
  return String(count).padStart(DIGITS, '0');
}

function withChecksum(text: string): string {
  return `${text} ${checksumOf(text)}\n`;
}
