import { mkdir, readdir, readFile, rm, stat, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import type { AuditRecord } from '../../common/api/access/audit.ts';
import type { Clock, Timer } from '../../common/async/clock.ts';
import { Throttle } from '../../common/async/throttle.ts';
import { nextTurn } from '../../common/async/yield-turn.ts';
import { errorMessage } from '../../common/base/errors.ts';
import { errorCode, ignoreMissing } from '../../common/base/system-errors.ts';
import { AUDIT_LIMITS } from '../../common/limits/audit.ts';
import type { Logger } from '../../common/log/logger.ts';
import { AppendFile } from './append-file.ts';
import { decodeLine, encodeLine } from './stored-record.ts';

/** Small enough to parse in one turn of the event loop. */
const SEGMENT_BYTES = 256 * 1024;
const BATCH_RECORDS = 100;
const RETRY_MS = 5_000;
const REPLICATED_INTERVAL_MS = 20;

export interface SegmentLogInit {
  readonly directory: string;
  /** The files are named `NAME-SEQUENCE.jsonl`, after their first record. */
  readonly name: string;
  readonly maxBytes: number;
}

interface Segment {
  readonly first: number;
  bytes: number;
}

/**
 * Audit records in append-only files, of which the oldest are deleted. Appends are written in the
 * background without fsync, and wait in memory while writes fail.
 */
export class SegmentLog {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #init: SegmentLogInit;
  readonly #file: AppendFile;
  readonly #replicatedWrites: Throttle;
  #segments: Segment[] = [];
  readonly #queue: AuditRecord[] = [];
  #writing: Promise<void> | undefined;
  #retry: Timer | undefined;
  #writeError: string | undefined;
  /** A crash or a failed write may have left a partial line. */
  #needsNewline = true;
  #dropped = 0;
  #lastSequence = 0;

  constructor(components: { clock: Clock; logger: Logger }, init: SegmentLogInit) {
    this.#clock = components.clock;
    this.#logger = components.logger;
    this.#init = init;
    this.#file = new AppendFile(components.clock);
    this.#replicatedWrites = new Throttle(components.clock, REPLICATED_INTERVAL_MS, () =>
      this.#startWriting(),
    );
  }

  get lastSequence(): number {
    return this.#lastSequence;
  }

  /** Why records are not on disk. */
  get problems(): string[] {
    return [
      ...(this.#writeError ? [`cannot write the audit log: ${this.#writeError}`] : []),
      ...(this.#dropped > 0 ? [`${this.#dropped} records were lost to write errors`] : []),
    ];
  }

  /** Finds the segments of previous runs. */
  async open(): Promise<void> {
    const pattern = new RegExp(`^${this.#init.name}-(\\d{16})\\.jsonl$`);
    const names = (await readdir(this.#init.directory).catch(ignoreMissing))?.sort() ?? [];
    const firsts = names.flatMap((name) => pattern.exec(name)?.[1] ?? []).map(Number);
    this.#segments = await Promise.all(
      firsts.map(async (first) => ({ first, bytes: (await stat(this.#path(first))).size })),
    );
    const first = firsts.at(-1) ?? 0;
    const [newest] = await this.#read(first, () => {});
    this.#lastSequence = newest?.Sequence ?? first;
  }

  /** A crash cannot lose a record that Raft has replicated, so a burst of those may share a write. */
  append(record: AuditRecord, isReplicated = false): void {
    this.#lastSequence = record.Sequence;
    // Only while writes fail: a slow disk loses nothing.
    if (this.#writeError && this.#queue.length >= AUDIT_LIMITS.unwritten.max) {
      this.#dropped++;
      return;
    }
    this.#queue.push(record);
    if (isReplicated) this.#replicatedWrites.request();
    else this.#startWriting();
  }

  /** Resolves once the queue is written, or a write has failed. */
  flush(): Promise<void> {
    this.#retry?.cancel();
    this.#retry = undefined;
    if (this.#queue.length > 0) this.#writing ??= this.#drain();
    return this.#writing ?? Promise.resolve();
  }

  /** Flushes, and closes the file. A later append opens it again. */
  async close(): Promise<void> {
    await this.flush();
    await this.#file.close();
  }

  /** The records with a sequence above `after`, newest first, in one batch per segment. */
  async *newestFirst(
    after: number,
    onUnreadable: (error: unknown) => void,
  ): AsyncGenerator<AuditRecord[]> {
    if (this.#lastSequence <= after) return;
    const firsts = this.#segments.map(({ first }) => first).reverse();
    // A queued record may reach its file before that is read.
    const queuedFrom = this.#queue[0]?.Sequence ?? this.#lastSequence + 1;
    yield this.#queue.filter(({ Sequence }) => Sequence > after).reverse();
    for (const first of firsts) {
      const records = await this.#read(first, onUnreadable);
      yield records.filter(({ Sequence }) => Sequence > after && Sequence < queuedFrom);
      if (first <= after) return;
    }
  }

  #startWriting(): void {
    if (!this.#retry) void this.flush();
  }

  async #read(first: number, onUnreadable: (error: unknown) => void): Promise<AuditRecord[]> {
    const content = await readFile(this.#path(first)).catch(ignoreMissing).catch(onUnreadable);
    const lines = content?.toString().split('\n') ?? [];
    // The last line of the open segment may be a write in progress.
    if (first === this.#segments.at(-1)?.first && !this.#needsNewline) lines.pop();
    const records: AuditRecord[] = [];
    for (const line of lines.filter(Boolean)) {
      try {
        records.push(decodeLine(line));
      } catch (error) {
        onUnreadable(error);
      }
    }
    return records.reverse();
  }

  async #drain(): Promise<void> {
    // The records of one turn share a write.
    await nextTurn();
    try {
      while (this.#queue.length > 0) {
        const batch = this.#queue.slice(0, BATCH_RECORDS);
        await this.#write(batch);
        this.#queue.splice(0, batch.length);
        await this.#deleteOldest();
      }
      if (this.#writeError) this.#logger.info('writing the audit log again');
      this.#writeError = undefined;
    } catch (error) {
      if (!this.#writeError) {
        this.#logger.error(
          `cannot write the audit log, keeping records in memory: ${errorMessage(error)}`,
        );
      }
      this.#writeError = errorCode(error) ?? errorMessage(error);
      this.#retry = this.#clock.setTimer(RETRY_MS, () => void this.flush());
    } finally {
      this.#writing = undefined;
    }
  }

  async #write(batch: readonly AuditRecord[]): Promise<void> {
    let segment = this.#segments.at(-1);
    if (!segment || segment.bytes >= SEGMENT_BYTES) {
      segment = { first: (batch[0] as AuditRecord).Sequence, bytes: 0 };
      this.#segments.push(segment);
    }
    const path = this.#path(segment.first);
    const separator = this.#needsNewline && segment.bytes > 0 ? '\n' : '';
    const data = Buffer.from(separator + batch.map(encodeLine).join(''));
    try {
      if (this.#needsNewline) await mkdir(this.#init.directory, { recursive: true, mode: 0o700 });
      await this.#file.append(path, data);
    } catch (error) {
      this.#needsNewline = true;
      // The retry repeats the whole batch.
      await truncate(path, segment.bytes).catch(() => undefined);
      throw error;
    }
    this.#needsNewline = false;
    segment.bytes += data.length;
  }

  async #deleteOldest(): Promise<void> {
    let total = this.#segments.reduce((sum, { bytes }) => sum + bytes, 0);
    while (total > this.#init.maxBytes && this.#segments.length > 1) {
      const { first, bytes } = this.#segments.shift() as Segment;
      await rm(this.#path(first), { force: true });
      total -= bytes;
    }
  }

  #path(first: number): string {
    const { directory, name } = this.#init;
    return join(directory, `${name}-${String(first).padStart(16, '0')}.jsonl`);
  }
}
