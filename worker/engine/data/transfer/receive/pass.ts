import { constants, ftruncateSync } from 'node:fs';
import { type Entry, parentOf } from '../../../../../common/formats/tar/entry.ts';
import { punchHole, setMtime } from '../../../../runtime/system/file-syscalls.ts';
import { type HeldFile, using } from '../../../../runtime/system/held-file.ts';
import { applyEntry } from '../../../files/tree/entry.ts';
import {
  BLOCK_BYTES,
  type BlockHashes,
  blockLength,
  dataBlocks,
  writeAll,
  ZEROS,
} from '../blocks.ts';
import type { FrameOf, ProbeAnswer } from '../frames.ts';
import { answerProbe } from '../pages.ts';
import { dataPath, type IndexRow } from '../staged-index.ts';
import { TreeWriter } from '../tree-writer.ts';
import { differs, hasContent, hasMetadata, type WrittenBlock } from '../verify.ts';
import { unshare } from './seed.ts';

/** Bounds the hashes in memory. A file's first block does not count, since each batch costs a sync. */
const UNVERIFIED_BLOCKS_MAX = 1_024;

interface Current {
  readonly entry: Entry;
  readonly isPatch: boolean;
  /** Those of the index row, if it has any. */
  readonly hashes: BlockHashes | undefined;
  file: HeldFile;
  /** Another tree has the same inode: see seed.ts. */
  isShared: boolean;
}

/** Applies changes to a staged copy and to the rows of its index. */
export class Pass {
  readonly #staging: string;
  readonly #rows: Map<string, IndexRow>;
  readonly #onWork: () => void;
  readonly #tree: TreeWriter;
  /** By path: a file's further names within this tree. */
  readonly #links = new Map<string, number>();
  readonly #written: Entry[] = [];
  readonly #unverified = new Map<Entry, WrittenBlock[]>();
  #unverifiedBlocks = 0;
  /** Directories whose children were changed. */
  readonly #parents = new Set<string>();
  #current: Current | undefined;

  /** `onWork` is called throughout the steps that can take minutes. */
  constructor(staging: string, rows: Map<string, IndexRow>, onWork: () => void) {
    this.#onWork = onWork;
    this.#staging = staging;
    this.#rows = rows;
    this.#tree = new TreeWriter(dataPath(staging));
    for (const { target, type } of rows.values()) {
      if (type === 'link' && target) this.#links.set(target, (this.#links.get(target) ?? 0) + 1);
    }
  }

  get hasChanges(): boolean {
    return this.#parents.size > 0;
  }

  async change(frame: FrameOf<'entry' | 'remove'>, hasProbes: boolean): Promise<void> {
    this.#completeEntry();
    this.#parents.add(parentOf(frame.op === 'entry' ? frame.entry.path : frame.path));
    if (frame.op === 'entry') return this.#beginEntry(frame, hasProbes);
    this.#rows.delete(frame.path);
    await this.#tree.remove(frame.path);
  }

  answer(probe: FrameOf<'probe'>): ProbeAnswer {
    const { entry, file } = this.#currentFile();
    return answerProbe(file.fd, entry.size, probe);
  }

  writeBlock({ block, extents, hash, isPartial }: FrameOf<'block'>, body: Buffer): void {
    const { entry, file, hashes, isPatch } = this.#writableFile();
    const start = block * BLOCK_BYTES;
    const length = blockLength(block, entry.size);
    const hasHoles = isPatch && !isPartial && body.length < length;
    if (hasHoles && !punchHole(file.fd, start, BLOCK_BYTES)) {
      writeAll(file.fd, ZEROS.subarray(0, length), start);
    }
    let at = 0;
    for (const extent of extents) {
      writeAll(file.fd, body.subarray(at, at + extent.length), start + extent.offset);
      at += extent.length;
    }
    if (hashes && hash) hashes[block] = hash;
    else delete hashes?.[block];
    if (!this.#unverified.has(entry)) this.#unverified.set(entry, []);
    this.#unverified.get(entry)?.push([block, hash]);
    if (block > 0 && ++this.#unverifiedBlocks >= UNVERIFIED_BLOCKS_MAX) this.#verifyContent();
  }

  writeHole({ from, to }: FrameOf<'hole'>): void {
    const blocksOf = ({ file }: Current) =>
      dataBlocks(file.fd, to * BLOCK_BYTES, from * BLOCK_BYTES);
    if (blocksOf(this.#currentFile()).next().done) return;
    for (const [block] of blocksOf(this.#writableFile())) {
      this.writeBlock({ op: 'block', block, extents: [] }, Buffer.alloc(0));
    }
  }

  /** Syncs and verifies the changes. */
  finish(isFinal: boolean): void {
    this.#completeEntry();
    for (const path of this.#parents) {
      const mtime = this.#rows.get(path)?.mtime;
      if (mtime) using(this.#tree.hold(path), (dir) => setMtime(dir.path, BigInt(mtime)));
    }
    this.#verifyContent();
    for (const entry of this.#written) {
      const { path } = entry;
      if (hasMetadata(this.#tree, entry)) continue;
      if (isFinal) throw differs(path, 'metadata');
      // The metadata of a live file can change while it is read.
      this.#rows.set(path, { ...(this.#rows.get(path) as IndexRow), stamp: '' });
    }
  }

  close(): void {
    this.#current?.file.close();
    this.#tree.close();
  }

  async #beginEntry(
    { entry, isPatch, stamp }: FrameOf<'entry'>,
    hasProbes: boolean,
  ): Promise<void> {
    const { mtime, path, size, target, type } = entry;
    const known = isPatch ? this.#rows.get(path)?.hashes : {};
    const isIndexed = type === 'file' && (!hasProbes || size <= BLOCK_BYTES);
    const hashes = isIndexed && known ? hashesWithin(known, size) : undefined;
    const file = isPatch ? this.#tree.open(path, constants.O_RDWR) : await this.#tree.create(entry);
    const stats = isPatch ? file.stats() : { nlink: 1, size: 0 };
    const isShared = stats.nlink > 1 + (this.#links.get(path) ?? 0);
    this.#current = { entry, file, hashes, isPatch, isShared };
    this.#written.push(entry);
    if (type === 'file' && stats.size !== size) ftruncateSync(this.#writableFile().file.fd, size);
    this.#rows.set(path, {
      path,
      type,
      stamp,
      ...(hashes && { hashes }),
      ...(type === 'link' && { target }),
      ...(type === 'directory' && { mtime }),
    });
  }

  #completeEntry(): void {
    const current = this.#current;
    if (!current) return;
    if (current.isShared && !hasMetadata(this.#tree, current.entry, 1n)) this.#writableFile();
    const { entry, file, isShared } = current;
    this.#current = undefined;
    using(file, () => isShared || entry.type === 'link' || applyEntry(file, entry));
  }

  #currentFile(): Current {
    if (this.#current?.entry.type !== 'file') throw new Error('received content without a file');
    return this.#current;
  }

  #writableFile(): Current {
    const current = this.#currentFile();
    const { entry, file, isShared } = current;
    if (!isShared) return current;
    unshare(file, this.#staging, this.#tree.locate(entry.path), this.#onWork);
    current.file = this.#tree.open(entry.path, constants.O_RDWR);
    current.isShared = false;
    file.close();
    return current;
  }

  #verifyContent(): void {
    this.#tree.sync();
    for (const [entry, blocks] of this.#unverified) {
      this.#onWork();
      if (!hasContent(this.#tree, entry, blocks)) throw differs(entry.path, 'content');
    }
    this.#unverified.clear();
    this.#unverifiedBlocks = 0;
  }
}

function hashesWithin(hashes: BlockHashes, size: number): BlockHashes {
  return Object.fromEntries(
    Object.entries(hashes).filter(([block]) => Number(block) * BLOCK_BYTES < size),
  );
}
