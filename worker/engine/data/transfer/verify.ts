import { constants, fstatSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { SwarmError } from '../../../../common/base/errors.ts';
import { type Entry, NS_PER_SECOND, quoted } from '../../../../common/formats/tar/entry.ts';
import { dropCache } from '../../../runtime/system/file-syscalls.ts';
import { using } from '../../../runtime/system/held-file.ts';
import { describe, openEntry } from '../../files/tree/entry.ts';
import { hashOf, readBlock } from './blocks.ts';
import type { TreeWriter } from './tree-writer.ts';

export type WrittenBlock = readonly [block: number, hash: string | undefined];

/** Reads synced blocks back from the disk. */
export function hasContent(
  tree: TreeWriter,
  entry: Entry,
  blocks: readonly WrittenBlock[],
): boolean {
  return using(tree.open(entry.path, constants.O_RDONLY), ({ fd }) => {
    dropCache(fd);
    return blocks.every(([block, hash]) => hashOf(readBlock(fd, block, entry.size)) === hash);
  });
}

/** Some filesystems store times in whole seconds, hence the default `precisionNs`. */
export function hasMetadata(
  tree: TreeWriter,
  entry: Entry,
  precisionNs: bigint = NS_PER_SECOND,
): boolean {
  return using(tree.hold(entry.path), (file) => {
    const stats = fstatSync(file.fd, { bigint: true });
    if (entry.type === 'link') {
      const first = using(tree.hold(entry.target), ({ fd }) => fstatSync(fd, { bigint: true }));
      return first.ino === stats.ino;
    }
    const opened = openEntry(file, entry.path);
    const found = opened && describe(opened);
    const drift = BigInt(entry.mtime) - stats.mtimeNs;
    const isOnTime = drift >= 0n && drift < precisionNs;
    return isOnTime && isDeepStrictEqual({ ...found, mtime: entry.mtime }, entry);
  });
}

export function differs(path: string, what: string): SwarmError {
  const message = `verification failed: the ${what} of ${quoted(path)} differs from the source`;
  return new SwarmError('SWM_DAMAGED', message, {
    hint: "Check the target node's disk and filesystem.",
  });
}
