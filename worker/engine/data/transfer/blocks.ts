import { createHash } from 'node:crypto';
import { readSync, writeSync } from 'node:fs';
import type { Extent } from '../../../../common/formats/tar/sparse-map.ts';
import { seek } from '../../../runtime/system/file-syscalls.ts';

/** The unit in which file content is compared and sent. */
export const BLOCK_BYTES = 1024 * 1024;
export const ZEROS: Buffer = Buffer.alloc(BLOCK_BYTES);
export const PAGE_BYTES = 4096;

/** SHA-256 by block number. Blocks of zeros have none, so filesystems may differ in their holes. */
export type BlockHashes = Record<number, string>;

/** The regions of the first `size` bytes that are not holes. */
export function* dataExtents(fd: number, size: number, start = 0): Generator<Extent> {
  for (let at = start; at < size; ) {
    const offset = seek(fd, at, 'data');
    if (offset === undefined || offset >= size) return;
    // A concurrent writer may have punched a hole at `offset`.
    at = Math.min(Math.max(seek(fd, offset, 'hole') ?? size, offset + 1), size);
    yield { offset, length: at - offset };
  }
}

/** The blocks that have data, each with its extents relative to the block. */
export function* dataBlocks(fd: number, size: number, start = 0): Generator<[number, Extent[]]> {
  let current: [number, Extent[]] | undefined;
  for (const { offset, length } of dataExtents(fd, size, start)) {
    for (let at = offset; at < offset + length; ) {
      const block = Math.floor(at / BLOCK_BYTES);
      if (current?.[0] !== block) {
        if (current) yield current;
        current = [block, []];
      }
      const end = Math.min(offset + length, (block + 1) * BLOCK_BYTES);
      current[1].push({ offset: at % BLOCK_BYTES, length: end - at });
      at = end;
    }
  }
  if (current) yield current;
}

export function blockLength(block: number, size: number): number {
  return Math.min(BLOCK_BYTES, size - block * BLOCK_BYTES);
}

/** Reads only `extents`, so that the result agrees with them even if a hole is filled meanwhile. */
export function readBlock(
  fd: number,
  block: number,
  size: number,
  extents: readonly Extent[] = [{ offset: 0, length: blockLength(block, size) }],
): Buffer {
  const data = Buffer.alloc(blockLength(block, size));
  for (const { offset, length } of extents) {
    readInto(fd, data.subarray(offset, offset + length), block * BLOCK_BYTES + offset);
  }
  return data;
}

export function hashOf(data: Buffer): string | undefined {
  if (data.equals(ZEROS.subarray(0, data.length))) return undefined;
  return createHash('sha256').update(data).digest('base64url');
}

/** Leaves the rest of `data` as it is if the file has shrunk. */
export function readInto(fd: number, data: Buffer, position: number): void {
  for (let done = 0, got = 1; done < data.length && got > 0; done += got) {
    got = readSync(fd, data, done, data.length - done, position + done);
  }
}

export function writeAll(fd: number, data: Buffer, position: number): void {
  for (let done = 0; done < data.length; ) {
    done += writeSync(fd, data, done, data.length - done, position + done);
  }
}

/** Writes into a new file, and leaves a hole for each page of zeros. */
export function writeSparse(fd: number, data: Buffer, position: number): void {
  for (let done = 0; done < data.length; ) {
    const page = data.subarray(done, done + PAGE_BYTES - ((position + done) % PAGE_BYTES));
    if (!page.equals(ZEROS.subarray(0, page.length))) writeAll(fd, page, position + done);
    done += page.length;
  }
}
