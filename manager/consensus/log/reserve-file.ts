import { constants } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { errorMessage } from '../../../common/base/errors.ts';
import { decodeRecord, encodeRecord } from '../../../common/system/storage/checksum.ts';
import { isOutOfSpace } from '../../../common/system/storage/damage.ts';
import type { LogOp } from './db.ts';

const LENGTH_BYTES = 4;

type StoredOp = readonly [key: string, base64?: string];

/**
 * A journal of batches in a preallocated file. It is overwritten in place, so an append needs no
 * free block and no inode. Each record is a length and a checksummed batch; zeros follow the last.
 */
export class ReserveFile {
  readonly #file: FileHandle;
  #size: number;
  #used = 0;
  #batches: (readonly LogOp[])[] = [];

  private constructor(file: FileHandle, size: number) {
    this.#file = file;
    this.#size = size;
  }

  /** Creates an empty file if there is none. Drops a record that a crash has torn. */
  static async open(path: string): Promise<ReserveFile> {
    const file = await open(path, constants.O_RDWR | constants.O_CREAT, 0o600);
    try {
      // The last process may have died before a sync, and `clear` relies on the order of its writes.
      await file.datasync();
      const content = await file.readFile();
      const reserve = new ReserveFile(file, content.length);
      reserve.#parse(content);
      const rest = content.subarray(reserve.#used);
      if (!rest.equals(Buffer.alloc(rest.length))) await reserve.#zero(reserve.#used, rest.length);
      return reserve;
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  /** Oldest first. */
  get batches(): readonly (readonly LogOp[])[] {
    return this.#batches;
  }

  get usedShare(): number {
    return this.#used / (this.#size || 1);
  }

  /**
   * Takes at most half of the free space: the node's other databases may have yet to open. Writing
   * measures that space, because `statfs` does not say how many blocks root may use on ext4.
   */
  async grow(size: number): Promise<void> {
    if (size <= this.#size) return;
    await this.#write(Buffer.alloc(2 * (size - this.#size)), this.#size).catch((error: unknown) => {
      if (!isOutOfSpace(errorMessage(error))) throw error;
    });
    const half = Math.floor((this.#size + (await this.#file.stat()).size) / 2);
    await this.#file.truncate(half);
    await this.#file.datasync();
    this.#size = half;
  }

  /** Frees the part that holds no batch. */
  async shrink(): Promise<void> {
    await this.#file.truncate(this.#used);
    this.#size = this.#used;
  }

  /** Durable when it resolves with true; false if the batch does not fit. */
  async append(ops: readonly LogOp[]): Promise<boolean> {
    const stored = ops.map(
      (op): StoredOp => (op.type === 'put' ? [op.key, op.value.toString('base64')] : [op.key]),
    );
    const record = encodeRecord(String(this.#used), Buffer.from(JSON.stringify(stored)));
    const framed = Buffer.concat([Buffer.alloc(LENGTH_BYTES), record]);
    if (this.#used + framed.length > this.#size) return false;
    framed.writeUInt32BE(record.length);
    await this.#write(framed, this.#used);
    await this.#file.datasync();
    this.#used += framed.length;
    this.#batches.push(ops);
    return true;
  }

  /** The first length goes first: after a crash, replaying only some batches would undo later ones. */
  async clear(): Promise<void> {
    if (this.#used === 0) return;
    await this.#zero(0, LENGTH_BYTES);
    await this.#zero(0, this.#used);
    this.#used = 0;
    this.#batches = [];
  }

  close(): Promise<void> {
    return this.#file.close();
  }

  #parse(content: Buffer): void {
    while (this.#used + LENGTH_BYTES <= content.length) {
      const start = this.#used + LENGTH_BYTES;
      const end = start + content.readUInt32BE(this.#used);
      const data = decodeRecord(String(this.#used), content.subarray(start, end));
      if (!data) return;
      const ops = (JSON.parse(data.toString()) as StoredOp[]).map(
        ([key, value]): LogOp =>
          value === undefined
            ? { type: 'del', key }
            : { type: 'put', key, value: Buffer.from(value, 'base64') },
      );
      this.#batches.push(ops);
      this.#used = end;
    }
  }

  async #zero(position: number, length: number): Promise<void> {
    await this.#write(Buffer.alloc(length), position);
    await this.#file.datasync();
  }

  async #write(data: Buffer, position: number): Promise<void> {
    for (let at = 0; at < data.length; ) {
      at += (await this.#file.write(data, at, data.length - at, position + at)).bytesWritten;
    }
  }
}
