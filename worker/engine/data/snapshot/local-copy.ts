import { closeSync, constants, createReadStream, openSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { parentOf } from '../../../../common/formats/tar/entry.ts';
import { syncDirectory } from '../../../../common/system/storage/atomic-file.ts';
import { setMtime, statChild, writeBack } from '../../../runtime/system/file-syscalls.ts';
import { using } from '../../../runtime/system/held-file.ts';
import { applyEntry, describe, type OpenEntry } from '../../files/tree/entry.ts';
import { type SkipChild, walk } from '../../files/tree/walk.ts';
import { armStamp, isSettled, tracksWrites } from '../transfer/send/file-stamp.ts';
import {
  dataPath,
  type IndexRow,
  indexPath,
  readIndex,
  writeIndex,
} from '../transfer/staged-index.ts';
import { stampOf, type TreeSize } from '../transfer/tree-summary.ts';
import { TreeWriter } from '../transfer/tree-writer.ts';
import { ASYNC_WRITE_MS } from './async-io.ts';
import { copyContent } from './copy-content.ts';

const SECTOR_BYTES = 512;
/** The disk space of an inode and its directory entry, at most. */
const ENTRY_BYTES = 4096;
/** Smaller files are left to the kernel's own writeback. */
const WRITE_BACK_BYTES = 8 * 1024 * 1024;

export interface CopyPaths {
  /** The volume's `_data`. */
  readonly source: string;
  readonly staging: string;
}

export interface CopyContext {
  readonly hasReflinks: boolean;
  /** Throws if the disk is too full. */
  readonly beforeWrite: (bytes: number) => void;
  readonly onProgress: () => void;
  readonly now: () => number;
}

/** A staged copy on the volume's own filesystem. Both files are at hand, so it needs no hashes. */
export class LocalCopy {
  /** Of the source, as far as the last pass has come. */
  size = { bytes: 0, files: 0 };
  readonly #paths: CopyPaths;
  readonly #context: CopyContext;
  readonly #tree: TreeWriter;
  #rows = new Map<string, IndexRow>();
  /** The rows that the last pass did not find in the source. */
  #unseen = new Map<string, IndexRow>();
  /** Directories whose mtime must be restored. Not empty once anything has changed. */
  readonly #parents = new Set<string>();

  constructor(paths: CopyPaths, context: CopyContext) {
    this.#paths = paths;
    this.#context = context;
    this.#tree = new TreeWriter(dataPath(paths.staging));
  }

  /** Loads the index and removes it, so that it is never stale. Returns the size of the copy. */
  async open(): Promise<TreeSize> {
    const { staging } = this.#paths;
    const index = await readIndex(createReadStream(indexPath(staging))).catch(() => undefined);
    await rm(indexPath(staging), { force: true });
    await syncDirectory(staging);
    if (index) this.#rows = index.rows;
    else {
      for (const { path, type } of walk(dataPath(staging)))
        this.#rows.set(path, { path, type, stamp: '' });
    }
    return index?.size ?? measure(dataPath(staging));
  }

  /** Copies what has changed. A final pass leaves all that needs no frozen source to `finish`. */
  async pass(isFinal: boolean, asyncInodes?: ReadonlySet<bigint>): Promise<void> {
    const { now } = this.#context;
    const givesStamps = !isFinal && tracksWrites(this.#paths.source);
    /** Copied entries with further names: the copy may have a new inode. */
    const relinked = new Set<string>();
    this.size = { bytes: 0, files: 0 };
    this.#unseen = new Map(this.#rows);
    // Taken before the stat of the next entry.
    let time = now();
    for (const found of walk(this.#paths.source, this.#skipUnchanged)) {
      const { firstPath, path, stats, type } = found;
      const staged = this.#rows.get(path);
      const stamp = stampOf(found);
      const isLinkCurrent =
        !firstPath || (staged?.target === firstPath && !relinked.has(firstPath));
      if (staged?.stamp !== stamp || staged.type !== type || !isLinkCurrent) {
        const inFlightMs = asyncInodes?.has(stats.ino) ? ASYNC_WRITE_MS : 0;
        const hasStamp = givesStamps && isSettled(found, time - inFlightMs);
        await this.#copy(found, hasStamp ? stamp : '', isFinal);
        if (stats.nlink > 1n) relinked.add(path);
      }
      this.#count(path, type === 'link' ? 0n : stats.blocks);
      time = now();
    }
    if (!isFinal) await this.#removeUnseen();
  }

  /** Completes the last pass, and makes the copy durable. */
  async finish(): Promise<void> {
    await this.#removeUnseen();
    for (const path of this.#parents) {
      const mtime = this.#rows.get(path)?.mtime;
      if (mtime) using(this.#tree.hold(path), (dir) => setMtime(dir.path, BigInt(mtime)));
    }
    if (this.#parents.size > 0) this.#tree.sync();
    await writeIndex(this.#paths.staging, { rows: this.#rows, size: this.size });
  }

  close(): void {
    this.#tree.close();
  }

  readonly #skipUnchanged: SkipChild = (dir, name, path) => {
    const staged = this.#rows.get(path);
    if (!staged?.stamp || staged.type === 'directory' || staged.type === 'link') return false;
    const stats = statChild(dir.fd, name);
    if (!stats?.isSingleFile || stampOf({ stats }) !== staged.stamp) return false;
    this.#count(path, stats.blocks);
    return true;
  };

  #count(path: string, blocks: bigint): void {
    this.#unseen.delete(path);
    this.size.bytes += Number(blocks) * SECTOR_BYTES;
    if (path !== '') this.size.files++;
  }

  async #copy(found: OpenEntry, stamp: string, isFinal: boolean): Promise<void> {
    const entry = describe(found);
    const { mtime, path, target, type } = entry;
    this.#context.beforeWrite(ENTRY_BYTES);
    this.#parents.add(parentOf(path));
    const isPatch = type === 'file' && this.#rows.get(path)?.type === 'file';
    const file = isPatch ? this.#tree.open(path, constants.O_RDWR) : await this.#tree.create(entry);
    using(file, () => {
      if (type === 'file') this.#copyFile(found, file.fd, { hasStamp: stamp !== '', isFinal });
      if (type !== 'link') applyEntry(file, entry);
    });
    this.#rows.set(path, {
      path,
      type,
      stamp,
      ...(type === 'link' && { target }),
      ...(type === 'directory' && { mtime }),
    });
  }

  #copyFile(
    { file, stats }: OpenEntry,
    copy: number,
    { hasStamp, isFinal }: { hasStamp: boolean; isFinal: boolean },
  ): void {
    const { beforeWrite, hasReflinks, onProgress } = this.#context;
    const size = Number(stats.size);
    const { bytes } = this.size;
    const source = openSync(file.path, constants.O_RDONLY | constants.O_NOATIME);
    try {
      if (hasStamp) armStamp(source);
      // A clone would write dirty pages back with the file locked.
      else if (hasReflinks) writeBack(source);
      for (const done of copyContent({ source, copy, size, hasReflinks, beforeWrite })) {
        // A backlog of dirty pages would throttle the final pass, and the writers.
        if (!isFinal && size >= WRITE_BACK_BYTES) writeBack(copy);
        this.size.bytes = bytes + Math.min(done, Number(stats.blocks) * SECTOR_BYTES);
        onProgress();
      }
    } finally {
      this.size.bytes = bytes;
      closeSync(source);
    }
  }

  async #removeUnseen(): Promise<void> {
    for (const path of this.#unseen.keys()) {
      this.#parents.add(parentOf(path));
      this.#rows.delete(path);
      await this.#tree.remove(path);
    }
    this.#unseen.clear();
  }
}

/** Like `summarize`, without the fingerprint, which needs every file opened. */
export function measure(dir: string): TreeSize {
  let blocks = 0n;
  let entries = 0;
  const skip: SkipChild = (parent, name) => {
    const stats = statChild(parent.fd, name);
    if (!stats?.isSingleFile) return false;
    blocks += stats.blocks;
    entries++;
    return true;
  };
  for (const { stats, type } of walk(dir, skip)) {
    if (type !== 'link') blocks += stats.blocks;
    entries++;
  }
  return { bytes: Number(blocks) * SECTOR_BYTES, files: entries - 1 };
}
