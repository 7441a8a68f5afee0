import { randomUUID } from 'node:crypto';
import { closeSync, constants, openSync } from 'node:fs';
import { join } from 'node:path';
import { readJsonLines } from '../../../../common/async/json-lines.ts';
import type { EntryType } from '../../../../common/formats/tar/entry.ts';
import { TRANSFER_LIMITS } from '../../../../common/limits/engine.ts';
import { writeFileAtomic } from '../../../../common/system/storage/atomic-file.ts';
import type { OpenEntry } from '../../files/tree/entry.ts';
import { walk } from '../../files/tree/walk.ts';
import { BLOCK_BYTES, type BlockHashes, dataBlocks, hashOf, readBlock } from './blocks.ts';
import { interrupted } from './frames.ts';
import type { TreeSize } from './tree-summary.ts';

export interface IndexRow {
  readonly path: string;
  readonly type: EntryType;
  /** The source file's stamp when it was read; '' if it must be read again. */
  readonly stamp: string;
  /** Of a hard link. */
  readonly target?: string;
  /** Of a directory, whose mtime must be restored after its children change. */
  readonly mtime?: string;
  /** With probes, only of a file of at most one block. */
  readonly hashes?: BlockHashes;
}

/**
 * What a staging directory holds, verified and on disk. The file is removed before the first change of
 * a pass, so it is never stale; after an interruption it is rebuilt from the staged data.
 */
export interface StagedIndex {
  readonly generation: string;
  /** Of the source, in the last pass. */
  readonly size?: TreeSize | undefined;
  readonly rows: Map<string, IndexRow>;
}

export const dataPath = (staging: string): string => join(staging, '_data');
export const indexPath = (staging: string): string => join(staging, 'index');

export async function readIndex(input: AsyncIterable<Buffer>): Promise<StagedIndex> {
  const lines = readJsonLines(input, { maxBytes: TRANSFER_LIMITS.index.max });
  const index = await takeIndex(lines);
  for await (const _ of lines) throw interrupted();
  return index;
}

/** Leaves the lines after the index unread. */
export async function takeIndex(lines: AsyncIterator<unknown>): Promise<StagedIndex> {
  type Head = Omit<StagedIndex, 'rows'> & { count: number };
  const { count, generation, size } = await takeLine<Head>(lines);
  const rows = new Map<string, IndexRow>();
  while (rows.size !== count) {
    const row = await takeLine<IndexRow>(lines);
    rows.set(row.path, row);
  }
  return { generation, size, rows };
}

export async function takeLine<T>(lines: AsyncIterator<unknown>): Promise<T> {
  const { done, value } = await lines.next();
  if (done) throw interrupted();
  return value as T;
}

export async function writeIndex(
  staging: string,
  { rows, size }: Omit<StagedIndex, 'generation'>,
): Promise<void> {
  const head = { generation: randomUUID(), size, count: rows.size };
  const lines = [head, ...rows.values()].map((line) => Buffer.from(`${JSON.stringify(line)}\n`));
  await writeFileAtomic(indexPath(staging), Buffer.concat(lines));
}

/** Hashes what an interrupted pass left, so that the next one does not send it again. */
export async function rebuildIndex(staging: string, hasProbes = false): Promise<void> {
  const rows = new Map<string, IndexRow>();
  for (const entry of walk(dataPath(staging))) {
    const { firstPath, path, stats, type } = entry;
    const isHashed = type === 'file' && (!hasProbes || stats.size <= BLOCK_BYTES);
    rows.set(path, {
      path,
      type,
      stamp: '',
      ...(firstPath && { target: firstPath }),
      ...(isHashed && { hashes: hashesOf(entry) }),
    });
  }
  await writeIndex(staging, { rows });
}

function hashesOf({ file, stats }: OpenEntry): BlockHashes {
  const hashes: BlockHashes = {};
  const size = Number(stats.size);
  const fd = openSync(file.path, constants.O_RDONLY);
  try {
    for (const [block] of dataBlocks(fd, size)) {
      const hash = hashOf(readBlock(fd, block, size));
      if (hash) hashes[block] = hash;
    }
    return hashes;
  } finally {
    closeSync(fd);
  }
}
