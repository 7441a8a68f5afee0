import { fstatSync, ftruncateSync } from 'node:fs';
import { cloneRange, punchHole, seek } from '../../../runtime/system/file-syscalls.ts';
import { dataExtents, readInto, writeAll } from '../transfer/blocks.ts';

/** A clone locks the source against writes, and no thaw ends that, so each call must be short. */
const CLONE_BYTES = 32 * 1024 * 1024;
/** Two of these fit in a CPU's L2 cache. */
const CHUNK_BYTES = 128 * 1024;
const PATCH_BYTES = 16 * 1024;

const wanted = Buffer.allocUnsafeSlow(CHUNK_BYTES);
const found = Buffer.allocUnsafeSlow(CHUNK_BYTES);

export interface FilePair {
  readonly source: number;
  readonly copy: number;
  readonly size: number;
  readonly hasReflinks: boolean;
  readonly beforeWrite: (bytes: number) => void;
}

/** Makes `copy` equal to `source`, by reflinks or by writing what differs. Yields the bytes done. */
export function* copyContent(pair: FilePair): Generator<number> {
  const { copy, hasReflinks, size, source } = pair;
  const oldSize = fstatSync(copy).size;
  if (oldSize !== size) ftruncateSync(copy, size);
  let at = 0;
  // A clone fails if a live file changes its size, or is NOCOW on btrfs.
  while (hasReflinks && at < size) {
    const data = Math.min(seek(source, at, 'data') ?? size, seek(copy, at, 'data') ?? size);
    if (data >= size) return;
    at = data - (data % CLONE_BYTES);
    if (!cloneRange(source, copy, at, Math.min(CLONE_BYTES, size - at))) break;
    at = Math.min(at + CLONE_BYTES, size);
    yield at;
  }
  if (at === size) return;
  for (const { offset, length } of dataExtents(source, size)) {
    clear(pair, at, offset);
    for (at = Math.max(at, offset); at < offset + length; ) {
      const end = Math.min(at + CLONE_BYTES, offset + length);
      patch(pair, at, end, oldSize);
      at = end;
      yield at;
    }
  }
  clear(pair, at, size);
}

/** The source has a hole from `start` to `end`. */
function clear(pair: FilePair, start: number, end: number): void {
  if (start >= end || (seek(pair.copy, start, 'data') ?? end) >= end) return;
  if (!punchHole(pair.copy, start, end - start)) patch(pair, start, end, end);
}

/** The copy has nothing to compare from `oldSize` on. */
function patch(pair: FilePair, start: number, end: number, oldSize: number): void {
  const write = (data: Buffer, position: number) => {
    pair.beforeWrite(data.length);
    writeAll(pair.copy, data, position);
  };
  for (let at = start; at < end; at += CHUNK_BYTES) {
    const length = Math.min(CHUNK_BYTES, end - at);
    // Zeroed, because a file that has shrunk must not get the bytes of another.
    const data = wanted.subarray(0, length).fill(0);
    readInto(pair.source, data, at);
    if (at >= oldSize) {
      write(data, at);
      continue;
    }
    const old = found.subarray(0, length);
    readInto(pair.copy, old, at);
    if (data.equals(old)) continue;
    for (let offset = 0; offset < length; offset += PATCH_BYTES) {
      const part = data.subarray(offset, offset + PATCH_BYTES);
      if (!part.equals(old.subarray(offset, offset + PATCH_BYTES))) write(part, at + offset);
    }
  }
}
