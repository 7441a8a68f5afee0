// A redo journal: the frames of one pass, which change the copy only after they are committed.

import { createHash } from 'node:crypto';
import { constants, createReadStream, fsyncSync, mkdirSync, openSync, statfsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { readJsonLines } from '../../../../../common/async/json-lines.ts';
import type { Entry } from '../../../../../common/formats/tar/entry.ts';
import { dropCache, seek } from '../../../../runtime/system/file-syscalls.ts';
import { HeldFile, using } from '../../../../runtime/system/held-file.ts';
import { resultOf } from '../../../files/helper/reply.ts';
import { applyEntry } from '../../../files/tree/entry.ts';
import { BLOCK_BYTES, blockLength, hashOf, PAGE_BYTES, readBlock, writeAll } from '../blocks.ts';
import {
  decodeFrames,
  encodeFrame,
  type Frame,
  type FrameOf,
  interrupted,
  type PassReport,
  type ProbeAnswer,
} from '../frames.ts';
import { answerProbe } from '../pages.ts';
import { BACKGROUND_HEADROOM, checkingSpace, checkSpace, NO_GROWTH } from '../space.ts';
import { dataPath, indexPath, type StagedIndex } from '../staged-index.ts';
import type { TreeSize } from '../tree-summary.ts';
import { TreeWriter } from '../tree-writer.ts';
import { differs } from '../verify.ts';
import { receiveChanges } from './receiver.ts';

export interface StandbyPass {
  readonly volume: string;
  readonly dir: string;
  /** Where to spool the changes. A first copy has nothing to protect, and is written directly. */
  readonly journal: string | undefined;
}

/** Returns the space that the journal's replay needs. */
export async function* receiveStandby(
  { dir, journal, volume }: StandbyPass,
  frames: AsyncIterable<Buffer>,
): AsyncGenerator<PassReport, TreeSize> {
  const subject = `the standby copy of ${volume}`;
  const input = checkingSpace(frames, () =>
    checkSpace(statfsSync(dir), subject, NO_GROWTH, BACKGROUND_HEADROOM),
  );
  if (journal) return yield* spoolJournal(dir, journal, input);
  yield* receiveChanges(dir, input);
  return NO_GROWTH;
}

/** Can be interrupted and repeated: each path has one change, which does not depend on its result. */
export async function* replayJournal(
  dir: string,
  journal: string,
): AsyncGenerator<PassReport, void> {
  const head = createReadStream(journal);
  const { value } = await decodeFrames(head)
    .next()
    .finally(() => head.destroy());
  // A replay ends by replacing the index.
  if (value?.[0].op === 'begin' && value[0].generation !== (await generationOf(dir))) return;
  yield* receiveChanges(dir, createReadStream(journal), { isReplay: true });
}

async function* spoolJournal(
  dir: string,
  path: string,
  input: AsyncIterable<Buffer>,
): AsyncGenerator<PassReport, TreeSize> {
  const journal = new JournalWriter(dir, path);
  try {
    let hasEnded = false;
    for await (const [frame, body] of decodeFrames(input)) {
      if (frame.op === 'begin' && frame.generation !== (await generationOf(dir)))
        throw interrupted();
      if (frame.op === 'progress') yield frame.progress;
      else if (frame.op === 'probe') yield journal.answer(frame);
      else if (frame.op === 'error') resultOf(frame.reply);
      else journal.append(frame, body);
      hasEnded = frame.op === 'end';
      if (hasEnded) yield { pages: [] };
    }
    if (!hasEnded) throw interrupted();
    await journal.verify();
    return journal.growth;
  } finally {
    journal.close();
  }
}

async function generationOf(dir: string): Promise<string> {
  const lines = readJsonLines<Pick<StagedIndex, 'generation'>>(createReadStream(indexPath(dir)));
  for await (const { generation } of lines) return generation;
  throw interrupted();
}

/** Rejects what a replay would fail on, because by then the previous copy is gone. */
class JournalWriter {
  readonly growth = { bytes: 0, files: 0 };
  readonly #path: string;
  readonly #file: HeldFile;
  readonly #tree: TreeWriter;
  readonly #digest = createHash('sha256');
  #length = 0;
  #entry: Entry | undefined;
  /** The copy's version of the last entry, if that is a patch. */
  #base: HeldFile | undefined;

  constructor(dir: string, path: string) {
    this.#path = path;
    this.#tree = new TreeWriter(dataPath(dir));
    this.#file = new HeldFile(openSync(path, 'w', 0o600));
  }

  answer(probe: FrameOf<'probe'>): ProbeAnswer {
    if (!this.#entry || !this.#base) throw new Error('received a probe without a file');
    return answerProbe(this.#base.fd, this.#entry.size, probe);
  }

  append(frame: Frame, body: Buffer): void {
    if (frame.op === 'entry') this.#checkEntry(frame);
    if (frame.op === 'block') this.#checkBlock(frame, body);
    const bytes = encodeFrame(frame, [body]);
    writeAll(this.#file.fd, bytes, this.#length);
    this.#digest.update(bytes);
    this.#length += bytes.length;
  }

  /** Syncs the journal, and reads it back from the disk. */
  async verify(): Promise<void> {
    fsyncSync(this.#file.fd);
    dropCache(this.#file.fd);
    const stored = createHash('sha256');
    for await (const chunk of createReadStream(this.#path)) stored.update(chunk);
    if (!stored.digest().equals(this.#digest.digest())) throw differs(this.#path, 'content');
  }

  close(): void {
    this.#base?.close();
    this.#file.close();
    this.#tree.close();
  }

  #checkEntry({ entry, isPatch }: FrameOf<'entry'>): void {
    const base = isPatch ? this.#tree.open(entry.path, constants.O_RDONLY) : undefined;
    this.#base?.close();
    this.#base = base;
    this.#entry = entry;
    if (!isPatch) {
      this.growth.files++;
      this.growth.bytes += PAGE_BYTES;
    }
    if (entry.xattrs.length === 0) return;
    // This filesystem may not support the attributes.
    const trial = join(dirname(this.#path), 'trial');
    mkdirSync(trial, { recursive: true });
    using(HeldFile.at(trial), (dir) => applyEntry(dir, entry));
  }

  #checkBlock({ block, extents, hash, isPartial }: FrameOf<'block'>, body: Buffer): void {
    if (this.#entry?.type !== 'file') throw new Error('received content without a file');
    const { path, size } = this.#entry;
    const base = this.#base;
    const data =
      base && isPartial ? readBlock(base.fd, block, size) : Buffer.alloc(blockLength(block, size));
    let at = 0;
    for (const { offset, length } of extents) at += body.copy(data, offset, at, at + length);
    if (hashOf(data) !== hash) throw differs(path, 'content');
    const start = block * BLOCK_BYTES;
    const isAllocated = base && (seek(base.fd, start, 'hole') ?? 0) >= start + data.length;
    if (!isAllocated) this.growth.bytes += body.length;
  }
}
