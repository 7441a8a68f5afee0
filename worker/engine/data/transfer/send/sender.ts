import { closeSync, constants, openSync } from 'node:fs';
import { describe, type OpenEntry } from '../../../files/tree/entry.ts';
import { walk } from '../../../files/tree/walk.ts';
import { encodeFrame, type Origin } from '../frames.ts';
import type { StagedIndex } from '../staged-index.ts';
import { stampOf, summarize, Tally, type TreeSize, type TreeSummary } from '../tree-summary.ts';
import { type Base, type NextAnswer, sendBlocks } from './block-sender.ts';
import { armStamp, isSettled, tracksWrites } from './file-stamp.ts';

const PROGRESS_MS = 250;

export interface SendOptions {
  readonly dir: string;
  readonly isFinal: boolean;
  readonly origin: Origin;
  /** Enables probes. */
  readonly nextAnswer?: NextAnswer | undefined;
  /** If `dir` is a snapshot: its index, whose stamps are those of the live files. */
  readonly snapshot?: StagedIndex | undefined;
}

/** The frames that turn the staged copy described by `index` into a copy of `dir`. */
export async function* sendChanges(
  { dir, isFinal, nextAnswer, origin, snapshot }: SendOptions,
  index: StagedIndex,
  now: () => number = Date.now,
): AsyncGenerator<Buffer, TreeSummary> {
  const hasProbes = nextAnswer !== undefined;
  yield encodeFrame({ op: 'begin', generation: index.generation, isFinal, hasProbes });
  const tally = new Tally();
  const progress = new ProgressFrames(tally, index.size ?? summarize(dir), now);
  const hasReliableCtime = tracksWrites(dir);
  const unseen = new Map(index.rows);
  /** Sent entries with further names: the receiver may have given them a new inode. */
  const relinked = new Set<string>();
  // Taken before the stat of the next entry.
  let time = now();
  for (const found of walk(dir)) {
    const { firstPath, path, stats, type } = found;
    const staged = unseen.get(path);
    unseen.delete(path);
    const stamp = snapshot ? (snapshot.rows.get(path)?.stamp ?? '') : stampOf(found);
    const isLinkCurrent = !firstPath || (staged?.target === firstPath && !relinked.has(firstPath));
    if (!stamp || staged?.stamp !== stamp || staged.type !== type || !isLinkCurrent) {
      const keepsStamp = snapshot || (hasReliableCtime && isSettled(found, time));
      const base =
        type === 'file' && staged?.type === 'file' ? { hashes: staged.hashes, nextAnswer } : {};
      yield* sendEntry(found, keepsStamp ? stamp : '', base, progress);
      if (stats.nlink > 1n) relinked.add(path);
    }
    tally.add(found);
    for (const frame of progress.ifDue(0)) yield frame;
    time = now();
  }
  for (const path of unseen.keys()) yield encodeFrame({ op: 'remove', path });
  const summary = tally.summary();
  yield encodeFrame({ op: 'end', size: { bytes: summary.bytes, files: summary.files }, origin });
  return summary;
}

async function* sendEntry(
  found: OpenEntry,
  stamp: string,
  base: Base,
  progress: ProgressFrames,
): AsyncGenerator<Buffer> {
  const entry = describe(found);
  const isPatch = (base.hashes ?? base.nextAnswer) !== undefined;
  yield encodeFrame({ op: 'entry', entry, stamp, isPatch });
  if (entry.type !== 'file') return;
  const fd = openSync(found.file.path, constants.O_RDONLY);
  try {
    if (stamp) armStamp(fd);
    yield* sendBlocks(fd, entry.size, base, (read) => progress.ifDue(read));
  } finally {
    closeSync(fd);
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
