import { chmod, chown, mkdir, symlink, utimes } from 'node:fs/promises';
import type { Header } from 'tar-stream';
import type { FileName, HeldFile } from '../../runtime/held-file.ts';
import { mkfifo, mknod, systemError } from '../../runtime/libc.ts';

export type NewHeader = Partial<Header> & Pick<Header, 'name'>;

/** The largest ID that fits in a ustar header. */
const ID_MAX = 0o777777;
const S_IFCHR = 0o020000;
const S_IFBLK = 0o060000;

/** The tar header of a file. Undefined for sockets, which cannot be archived. */
export function headerOf(file: HeldFile, name: string): NewHeader | undefined {
  const stats = file.stats();
  const { gid, mtime, rdev, size, uid } = stats;
  const pax = Math.max(uid, gid) > ID_MAX ? { pax: { uid: `${uid}`, gid: `${gid}` } } : {};
  const common = { name, mode: stats.mode & 0o7777, uid, gid, mtime, ...pax };
  if (stats.isFile()) return { ...common, type: 'file', size };
  if (stats.isDirectory()) return { ...common, type: 'directory' };
  if (stats.isSymbolicLink())
    return { ...common, type: 'symlink', linkname: `${file.linkTarget()}` };
  if (stats.isFIFO()) return { ...common, type: 'fifo' };
  if (stats.isSocket()) return undefined;
  const type = stats.isBlockDevice() ? 'block-device' : 'character-device';
  const devmajor = Math.floor(rdev / 256) & 0xfff;
  const devminor = (rdev & 0xff) | (Math.floor(rdev / 0x1000) & 0xfff00);
  return { ...common, type, devmajor, devminor };
}

/** Creates an empty file of any type except a hard link. Throws EEXIST if the name is taken. */
export async function makeFile(
  dir: HeldFile,
  name: FileName,
  header: NewHeader,
  target: FileName = header.linkname ?? '',
): Promise<HeldFile> {
  const { devmajor: major = 0, devminor: minor = 0, type } = header;
  const path = dir.child(name);
  if (type === 'directory') await mkdir(path, { mode: 0o700 });
  else if (type === 'symlink') await symlink(target, path);
  else if (type === 'fifo') mkfifo(path, 0o600);
  else if (type === 'block-device') mknod(path, S_IFBLK | 0o600, { major, minor });
  else if (type === 'character-device') mknod(path, S_IFCHR | 0o600, { major, minor });
  else return dir.create(name);
  const made = dir.hold(name);
  if (headerOf(made, header.name)?.type === type) return made;
  // The file may have been swapped: the replacement must not get this owner and mode.
  made.close();
  throw systemError('EEXIST', `make ${name}`);
}

/** Sets the owner before the mode, because chown clears setuid. */
export async function applyMetadata({ path }: HeldFile, header: NewHeader): Promise<void> {
  await chown(path, header.uid ?? 0, header.gid ?? 0);
  if (header.type !== 'symlink') await chmod(path, header.mode ?? 0o644);
  if (header.mtime) await utimes(path, header.mtime, header.mtime);
}
