import { closeSync, constants, openSync, statfsSync } from 'node:fs';
import { writeBack } from '../../runtime/file-syscalls.ts';
import { describe, type OpenEntry } from '../tree/entry.ts';
import { walk } from '../tree/walk.ts';
import { BLOCK_BYTES, type BlockHashes, dataBlocks, hashOf, readBlock } from './blocks.ts';
import { encodeFrame, type Origin } from './frames.ts';
import type { IndexRow, StagedIndex } from './staged-index.ts';
import { stampOf, summarize, Tally, type TreeSize, type TreeSummary } from './tree-summary.ts';

/** A write within the timestamp granularity of the last one leaves the ctime as it is. */
export const RACY_MS = 2_000;
const PROGRESS_MS = 250;
/** tmpfs, ramfs and overlayfs: `writeBack` does not make writes through a mapping update the ctime. */
const UNRELIABLE_CTIME = [0x01021994, 0x858458f6, 0x794c7630];

export interface SendOptions {
  readonly dir: string;
  readonly isFinal: boolean;
  readonly origin: Origin;
}

/** The frames that turn the staged copy described by `index` into a copy of `dir`. */
export function* sendChanges(
  { dir, isFinal, origin }: SendOptions,
  index: StagedIndex,
  now: () => number = Date.now,
): Generator<Buffer, TreeSummary> {
  yield encodeFrame({ op: 'begin', generation: index.generation, isFinal });
  const tally = new Tally();
  const progress = new ProgressFrames(tally, index.size ?? summarize(dir), now);
  const hasReliableCtime = !UNRELIABLE_CTIME.includes(statfsSync(dir).type);
  const unseen = new Map(index.rows);
  /** Sent entries with further names: the receiver may have given them a new inode. */
  const relinked = new Set<string>();
  // Taken before the stat of the next entry.
  let time = now();
  for (const found of walk(dir)) {
    const { firstPath, path, stats, type } = found;
    const staged = unseen.get(path);
    unseen.delete(path);
    const stamp = stampOf(found);
    const isLinkCurrent = !firstPath || (staged?.target === firstPath && !relinked.has(firstPath));
    if (staged?.stamp !== stamp || staged.type !== type || !isLinkCurrent) {
      const isSettled = hasReliableCtime && Number(stats.ctimeMs) < time - RACY_MS;
      yield* sendEntry(found, isSettled ? stamp : '', staged, progress);
      if (stats.nlink > 1n) relinked.add(path);
    }
    tally.add(found);
    yield* progress.ifDue(0);
    time = now();
  }
  for (const path of unseen.keys()) yield encodeFrame({ op: 'remove', path });
  const summary = tally.summary();
  yield encodeFrame({ op: 'end', size: { bytes: summary.bytes, files: summary.files }, origin });
  return summary;
}

function* sendEntry(
  found: OpenEntry,
  stamp: string,
  staged: IndexRow | undefined,
  progress: ProgressFrames,
): Generator<Buffer> {
  const entry = describe(found);
  const known = entry.type === 'file' && staged?.type === 'file' ? staged.hashes : undefined;
  yield encodeFrame({ op: 'entry', entry, stamp, isPatch: known !== undefined });
  if (entry.type !== 'file') return;
  const fd = openSync(found.file.path, constants.O_RDONLY);
  try {
    // A store to a mapped page updates the ctime only if the page is clean.
    if (stamp) writeBack(fd);
    yield* sendBlocks(fd, entry.size, known, progress);
  } finally {
    closeSync(fd);
  }
}

function* sendBlocks(
  fd: number,
  size: number,
  known: BlockHashes | undefined,
  progress: ProgressFrames,
): Generator<Buffer> {
  const holes = new Set(Object.keys(known ?? {}).map(Number));
  let read = 0;
  for (const [block, extents] of dataBlocks(fd, size)) {
    holes.delete(block);
    const data = readBlock(fd, block, size, extents);
    const hash = hashOf(data);
    if (!known || known[block] !== hash) {
      const body = extents.map(({ offset, length }) => data.subarray(offset, offset + length));
      yield encodeFrame({ op: 'block', block, extents, hash }, body);
    }
    read += data.length;
    yield* progress.ifDue(read);
  }
  for (const block of holes) {
    if (block * BLOCK_BYTES < size) yield encodeFrame({ op: 'block', block, extents: [] });
  }
}

class ProgressFrames {
  readonly #done: TreeSize;
  readonly #total: TreeSize;
  readonly #now: () => number;
  #dueAt = 0;

  constructor(done: TreeSize, total: TreeSize, now: () => number) {
    this.#done = done;
    this.#total = total;
    this.#now = now;
  }

  /** `partial` is what has been read of the current file. */
  *ifDue(partial: number): Generator<Buffer> {
    if (this.#now() < this.#dueAt) return;
    this.#dueAt = this.#now() + PROGRESS_MS;
    const { files } = this.#done;
    const bytes = this.#done.bytes + partial;
    const totalBytes = Math.max(this.#total.bytes, bytes);
    const totalFiles = Math.max(this.#total.files, files);
    yield encodeFrame({ op: 'progress', progress: { bytes, totalBytes, files, totalFiles } });
  }
}
