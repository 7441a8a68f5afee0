import { constants, createReadStream, fstatSync, ftruncateSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import { SwarmError } from '../../../common/errors.ts';
import { syncDirectory } from '../../../common/storage/atomic-file.ts';
import { type Entry, NS_PER_SECOND, parentOf, quoted } from '../../../common/tar/entry.ts';
import { dropCache, punchHole, setMtime } from '../../runtime/file-syscalls.ts';
import type { HeldFile } from '../../runtime/held-file.ts';
import { using } from '../../runtime/held-file.ts';
import { resultOf } from '../fs-helper/reply.ts';
import { applyEntry, describe, openEntry } from '../tree/entry.ts';
import {
  BLOCK_BYTES,
  type BlockHashes,
  blockLength,
  hashOf,
  readBlock,
  writeAll,
  ZEROS,
} from './blocks.ts';
import { decodeFrames, type Frame, interrupted, type Origin, type PassProgress } from './frames.ts';
import { dataPath, type IndexRow, indexPath, readIndex, writeIndex } from './staged-index.ts';
import { TreeWriter } from './tree-writer.ts';

type FrameOf<Op> = Extract<Frame, { op: Op }>;

export interface ReceivedPass {
  readonly isFinal: boolean;
  readonly origin: Origin;
}

/** Applies a sender's frames to `staging`. Returns once the changes are on disk and verified. */
export async function* receiveChanges(
  staging: string,
  input: AsyncIterable<Buffer>,
): AsyncGenerator<PassProgress, ReceivedPass> {
  const { generation, rows } = await readIndex(createReadStream(indexPath(staging)));
  const pass = new Pass(staging, rows);
  try {
    let isFinal = false;
    let end: FrameOf<'end'> | undefined;
    for await (const [frame, body] of decodeFrames(input)) {
      if (frame.op === 'begin') {
        // Another pass has changed the staged copy since the sender read its index.
        if (frame.generation !== generation) throw interrupted();
        isFinal = frame.isFinal;
      } else if (frame.op === 'progress') yield frame.progress;
      else if (frame.op === 'error') resultOf(frame.reply);
      else if (frame.op === 'end') end = frame;
      else if (frame.op === 'block') pass.writeBlock(frame, body);
      else await pass.change(frame);
    }
    if (!end) throw interrupted();
    const { bytes, files } = end.size;
    yield { bytes, totalBytes: bytes, files, totalFiles: files };
    if (pass.finish(isFinal)) await writeIndex(staging, { rows, size: end.size });
    return { isFinal, origin: end.origin };
  } finally {
    pass.close();
  }
}

interface Written {
  readonly entry: Entry;
  readonly hashes: BlockHashes;
  /** The blocks that this pass wrote. */
  readonly blocks: number[];
}

class Pass {
  readonly #staging: string;
  readonly #rows: Map<string, IndexRow>;
  readonly #tree: TreeWriter;
  readonly #written: Written[] = [];
  /** Directories whose children were changed. Not empty once anything has changed. */
  readonly #parents = new Set<string>();
  #current: (Written & { readonly file: HeldFile; readonly isPatch: boolean }) | undefined;

  constructor(staging: string, rows: Map<string, IndexRow>) {
    this.#staging = staging;
    this.#rows = rows;
    this.#tree = new TreeWriter(dataPath(staging));
  }

  async change(frame: FrameOf<'entry' | 'remove'>): Promise<void> {
    this.#completeEntry();
    if (this.#parents.size === 0) {
      await rm(indexPath(this.#staging));
      await syncDirectory(this.#staging);
    }
    this.#parents.add(parentOf(frame.op === 'entry' ? frame.entry.path : frame.path));
    if (frame.op === 'entry') return this.#beginEntry(frame);
    this.#rows.delete(frame.path);
    await this.#tree.remove(frame.path);
  }

  writeBlock({ block, extents, hash }: FrameOf<'block'>, body: Buffer): void {
    if (this.#current?.entry.type !== 'file') throw new Error('received a block without a file');
    const { blocks, entry, file, hashes, isPatch } = this.#current;
    const start = block * BLOCK_BYTES;
    const length = blockLength(block, entry.size);
    if (isPatch && body.length < length && !punchHole(file.fd, start, BLOCK_BYTES)) {
      writeAll(file.fd, ZEROS.subarray(0, length), start);
    }
    let at = 0;
    for (const extent of extents) {
      writeAll(file.fd, body.subarray(at, at + extent.length), start + extent.offset);
      at += extent.length;
    }
    if (hash) hashes[block] = hash;
    else delete hashes[block];
    blocks.push(block);
  }

  /** Syncs and verifies the changes. Returns whether there were any. */
  finish(isFinal: boolean): boolean {
    this.#completeEntry();
    if (this.#parents.size === 0) return false;
    for (const path of this.#parents) {
      const mtime = this.#rows.get(path)?.mtime;
      if (mtime) using(this.#tree.hold(path), (dir) => setMtime(dir.path, BigInt(mtime)));
    }
    this.#tree.sync();
    for (const written of this.#written) {
      const { path } = written.entry;
      if (!this.#hasContent(written)) throw differs(path, 'content');
      if (this.#hasMetadata(written.entry)) continue;
      if (isFinal) throw differs(path, 'metadata');
      // The metadata of a live file can change while it is read.
      this.#rows.set(path, { ...(this.#rows.get(path) as IndexRow), stamp: '' });
    }
    return true;
  }

  close(): void {
    this.#current?.file.close();
    this.#tree.close();
  }

  async #beginEntry({ entry, isPatch, stamp }: FrameOf<'entry'>): Promise<void> {
    const { mtime, path, size, target, type } = entry;
    const kept = Object.entries((isPatch && this.#rows.get(path)?.hashes) || {});
    const hashes = Object.fromEntries(kept.filter(([block]) => Number(block) * BLOCK_BYTES < size));
    const file = isPatch
      ? this.#tree.open(path, constants.O_WRONLY)
      : await this.#tree.create(entry);
    const written = { entry, hashes, blocks: [] };
    this.#current = { ...written, file, isPatch };
    this.#written.push(written);
    if (type === 'file') ftruncateSync(file.fd, size);
    this.#rows.set(path, {
      path,
      type,
      stamp,
      ...(type === 'file' && { hashes }),
      ...(type === 'link' && { target }),
      ...(type === 'directory' && { mtime }),
    });
  }

  #completeEntry(): void {
    if (!this.#current) return;
    const { entry, file } = this.#current;
    this.#current = undefined;
    using(file, () => entry.type === 'link' || applyEntry(file, entry));
  }

  /** Reads the written blocks back from the disk. */
  #hasContent({ blocks, entry, hashes }: Written): boolean {
    if (blocks.length === 0) return true;
    return using(this.#tree.open(entry.path, constants.O_RDONLY), ({ fd }) => {
      dropCache(fd);
      return blocks.every((block) => hashOf(readBlock(fd, block, entry.size)) === hashes[block]);
    });
  }

  #hasMetadata(entry: Entry): boolean {
    return using(this.#tree.hold(entry.path), (file) => {
      const stats = fstatSync(file.fd, { bigint: true });
      if (entry.type === 'link') {
        const first = using(this.#tree.hold(entry.target), ({ fd }) =>
          fstatSync(fd, { bigint: true }),
        );
        return first.ino === stats.ino;
      }
      const opened = openEntry(file, entry.path);
      const found = opened && describe(opened);
      // Some filesystems store whole seconds.
      const drift = BigInt(entry.mtime) - stats.mtimeNs;
      const isOnTime = drift >= 0n && drift < NS_PER_SECOND;
      return isOnTime && isDeepStrictEqual({ ...found, mtime: entry.mtime }, entry);
    });
  }
}

function differs(path: string, what: string): SwarmError {
  const message = `verification failed: the ${what} of ${quoted(path)} differs from the source`;
  return new SwarmError('SWM_DAMAGED', message, {
    hint: "Check the target node's disk and filesystem.",
  });
}
