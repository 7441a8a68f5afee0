import { basename, dirname } from 'node:path';
import { HeldFile, unlessMissing } from '../../runtime/system/held-file.ts';
import { removeTree } from '../files/tree/remove-tree.ts';

/** One file at a time: `fs.rm` queues a whole tree in libuv's pool, ahead of Raft's writes. */
export async function removePath(path: string): Promise<void> {
  const parent = unlessMissing(() => HeldFile.at(dirname(path)));
  if (!parent) return;
  try {
    await removeTree(parent, basename(path));
  } finally {
    parent.close();
  }
}
