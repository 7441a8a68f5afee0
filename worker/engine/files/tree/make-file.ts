import { mkdir, symlink } from 'node:fs/promises';
import { bytesOf, type Entry, typeOf } from '../../../../common/formats/tar/entry.ts';
import type { FileName, HeldFile } from '../../../runtime/system/held-file.ts';
import { mkfifo, mknod, systemError } from '../../../runtime/system/libc.ts';

const S_IFCHR = 0o020000;
const S_IFBLK = 0o060000;

/** Creates an empty file of any type except a hard link. Throws EEXIST if the name is taken. */
export async function makeFile(
  dir: HeldFile,
  name: FileName,
  { major, minor, target, type }: Entry,
): Promise<HeldFile> {
  const path = dir.child(name);
  if (type === 'directory') await mkdir(path, { mode: 0o700 });
  else if (type === 'symlink') await symlink(bytesOf(target), path);
  else if (type === 'fifo') mkfifo(path, 0o600);
  else if (type === 'block-device') mknod(path, S_IFBLK | 0o600, { major, minor });
  else if (type === 'character-device') mknod(path, S_IFCHR | 0o600, { major, minor });
  else return dir.create(name);
  const made = dir.hold(name);
  if (typeOf(made.stats()) === type) return made;
  // The file may have been swapped: the replacement must not get this owner and mode.
  made.close();
  throw systemError('EEXIST', `make ${name}`);
}
