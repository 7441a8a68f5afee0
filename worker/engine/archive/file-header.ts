import { chmod, chown, mkdir, symlink, utimes } from 'node:fs/promises';
import type { Header } from 'tar-stream';
import type { FileName, HeldFile } from '../../runtime/held-file.ts';
import { mkfifo, mknod, systemError } from '../../runtime/libc.ts';

export type NewHeader = Partial<Header> & Pick<Header, 'name'>;

/** The largest that fits into a tar's header proper. */
const ID_MAX = 0o777777;
const S_IFCHR = 0o020000;
const S_IFBLK = 0o060000;

/** What a tar says of a file. Undefined for sockets, which mean nothing to another process. */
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

/** Makes an empty file of any type but a hard link. Throws EEXIST when there is something already. */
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
  // Its owner and mode must not go to what somebody put there instead.
  made.close();
  throw systemError('EEXIST', `make ${name}`);
}

/** The owner before the mode, since a change of owner clears set-user-id. */
export async function applyMetadata({ path }: HeldFile, header: NewHeader): Promise<void> {
  await chown(path, header.uid ?? 0, header.gid ?? 0);
  if (header.type !== 'symlink') await chmod(path, header.mode ?? 0o644);
  if (header.mtime) await utimes(path, header.mtime, header.mtime);
}
