// Finds the pages that differ within a block. Databases change single pages all over a file.
import { createHash } from 'node:crypto';
import type { Extent } from '../../../../common/formats/tar/sparse-map.ts';
import { hashOf, PAGE_BYTES, readBlock } from './blocks.ts';
import type { FrameOf, ProbeAnswer } from './frames.ts';

/** Short, because the block's full hash verifies the result. */
const PAGE_HASH_BYTES = 12;

/** Compares the receiver's file, as if it were resized to `size`. */
export function answerProbe(fd: number, size: number, { blocks }: FrameOf<'probe'>): ProbeAnswer {
  const pages = blocks.map(({ block, hash }) => {
    const data = readBlock(fd, block, size);
    const own = hashOf(data);
    if (own === hash) return null;
    return own && hash ? Buffer.concat(pagesOf(data).map(pageHash)).toString('base64') : '';
  });
  return { pages };
}

/** The runs of pages whose hashes differ from the receiver's. */
export function changedPages(data: Buffer, pageHashes: string): Extent[] {
  const theirs = Buffer.from(pageHashes, 'base64');
  const runs: { offset: number; length: number }[] = [];
  for (const [i, page] of pagesOf(data).entries()) {
    const at = i * PAGE_HASH_BYTES;
    if (pageHash(page).equals(theirs.subarray(at, at + PAGE_HASH_BYTES))) continue;
    const last = runs.at(-1);
    if (last && last.offset + last.length === i * PAGE_BYTES) last.length += page.length;
    else runs.push({ offset: i * PAGE_BYTES, length: page.length });
  }
  return runs;
}

function pagesOf(data: Buffer): Buffer[] {
  return Array.from({ length: Math.ceil(data.length / PAGE_BYTES) }, (_, i) =>
    data.subarray(i * PAGE_BYTES, (i + 1) * PAGE_BYTES),
  );
}

function pageHash(page: Buffer): Buffer {
  return createHash('sha256').update(page).digest().subarray(0, PAGE_HASH_BYTES);
}
