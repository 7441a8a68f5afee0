// A move starts from a standby copy by sharing its files as hard links.
import {
  constants,
  copyFileSync,
  fsyncSync,
  ftruncateSync,
  linkSync,
  openSync,
  renameSync,
  rmSync,
  statfsSync,
} from 'node:fs';
import { join } from 'node:path';
import type { Entry } from '../../../../../common/formats/tar/entry.ts';
import { HeldFile, using } from '../../../../runtime/system/held-file.ts';
import { applyEntry, describe } from '../../../files/tree/entry.ts';
import { walk } from '../../../files/tree/walk.ts';
import { BLOCK_BYTES, dataBlocks, readBlock, writeAll } from '../blocks.ts';
import { checkSpace } from '../space.ts';
import { dataPath, indexPath } from '../staged-index.ts';
import { TreeWriter } from '../tree-writer.ts';

/** Fills the empty staged copy `to` from the staged copy `from`. */
export async function seedCopy(from: string, to: string): Promise<void> {
  const source = new TreeWriter(dataPath(from));
  const tree = new TreeWriter(dataPath(to));
  try {
    const directories: Entry[] = [];
    for (const found of walk(dataPath(from))) {
      if (found.type === 'directory') {
        const entry = describe(found);
        directories.push(entry);
        (await tree.create(entry)).close();
      } else linkSync(source.locate(found.path), tree.locate(found.path));
    }
    for (const entry of directories) using(tree.hold(entry.path), (dir) => applyEntry(dir, entry));
    copyFileSync(indexPath(from), indexPath(to));
    tree.sync();
  } finally {
    source.close();
    tree.close();
  }
}

/** Replaces a shared file at `location` with a copy of its content. */
export function unshare(
  shared: HeldFile,
  staging: string,
  location: Buffer,
  onWork: () => void,
): void {
  const temporary = join(staging, 'unshared');
  rmSync(temporary, { force: true });
  const isCloned = tryClone(shared.path, temporary);
  using(new HeldFile(openSync(temporary, isCloned ? 'r+' : 'w', 0o600)), ({ fd }) => {
    if (!isCloned) copyContent(shared, fd, staging, onWork);
    fsyncSync(fd);
  });
  renameSync(temporary, location);
}

function tryClone(from: string, to: string): boolean {
  try {
    copyFileSync(from, to, constants.COPYFILE_FICLONE_FORCE);
    return true;
  } catch {
    return false;
  }
}

function copyContent(from: HeldFile, to: number, staging: string, onWork: () => void): void {
  const { blocks, size } = from.stats();
  const growth = { bytes: blocks * 512, files: 0 };
  checkSpace(statfsSync(staging), 'a file that changed since the standby copy', growth);
  ftruncateSync(to, size);
  for (const [block, extents] of dataBlocks(from.fd, size)) {
    onWork();
    const data = readBlock(from.fd, block, size, extents);
    for (const { offset, length } of extents) {
      writeAll(to, data.subarray(offset, offset + length), block * BLOCK_BYTES + offset);
    }
  }
}
