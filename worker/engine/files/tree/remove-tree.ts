import { rename, rmdir, unlink } from 'node:fs/promises';
import { errorCode, ignoringErrors } from '../../../../common/base/system-errors.ts';
import type { FileName, HeldFile } from '../../../runtime/system/held-file.ts';

/**
 * Removes what is at `name`, if anything, with all below it; links are removed, never followed. What
 * is too deep to be reached is brought up to `dir` first: no depth keeps a volume from being removed.
 */
export async function removeTree(dir: HeldFile, name: FileName): Promise<void> {
  const names = [name];
  const bringUp = async (path: Buffer) => {
    // Others may remove something from there too, by a descriptor of their own.
    const next = `.removed-${dir.fd}-${names.length}`;
    await rename(path, dir.child(next));
    names.push(next);
  };
  for (const one of names) await remove(dir, one, bringUp);
}

async function remove(
  dir: HeldFile,
  name: FileName,
  bringUp: (path: Buffer) => Promise<void>,
): Promise<void> {
  const path = dir.child(name);
  try {
    return await unlink(path);
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return;
    if (errorCode(error) !== 'EISDIR') throw error;
  }
  const child = ignoringErrors(['ENAMETOOLONG'], () => dir.holdDirectory(name));
  if (!child) return bringUp(path);
  try {
    for (const one of await child.names()) await remove(child, one, bringUp);
  } finally {
    child.close();
  }
  await rmdir(path);
}
