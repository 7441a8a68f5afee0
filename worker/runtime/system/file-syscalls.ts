import { constants } from 'node:fs';
import { promisify } from 'node:util';
import koffi from 'koffi';
import { NS_PER_SECOND } from '../../../common/formats/tar/entry.ts';
import { errnoName, systemError, terminated } from './libc.ts';

// System calls for exact copies of files. Most of them wait for the disk: call those in a helper process.

const AT_FDCWD = -100;
const SEEK = { data: 3, hole: 4 } as const;
const PUNCH_HOLE_KEEP_SIZE = 0x3;
const SYNC_RANGE_AND_WAIT = 0x7;
const FADV_DONTNEED = 4;
const RENAME_EXCHANGE = 2;
const FICLONERANGE = 0x4020940d;
const AT_SYMLINK_NOFOLLOW = 0x100;
const STATX_BASIC_STATS = 0x7ff;
/** Offsets in `struct statx`, which is the same on every architecture. */
const STATX = { bytes: 256, nlink: 16, mode: 28, ino: 32, size: 40, blocks: 48, ctime: 96 };
const UTIME_OMIT = (1n << 30n) - 2n;
/** The kernel's limit for one value, and for the list of names. */
const XATTR_BYTES = 64 * 1024;
const UNSUPPORTED = ['ENOTSUP', 'EOPNOTSUPP'];

const libc = koffi.load(null as unknown as string);
const lseek = libc.func('int64_t lseek(int fd, int64_t offset, int whence)');
const fallocate = libc.func('int fallocate(int fd, int mode, int64_t offset, int64_t length)');
const fadvise = libc.func('int posix_fadvise(int fd, int64_t offset, int64_t length, int advice)');
const syncRange = libc.func('int sync_file_range(int fd, int64_t at, int64_t length, int flags)');
const syncfs = libc.func('int syncfs(int fd)');
const utimensat = libc.func('int utimensat(int dir, const char *path, void *times, int flags)');
const renameat2 = libc.func('int renameat2(int, const char *, int, const char *, int flags)');
const ioctl = libc.func('int ioctl(int fd, unsigned long request, ...)');
const statx = libc.func('int statx(int dir, void *name, int flags, uint32_t mask, void *result)');
const listxattr = libc.func('long listxattr(const char *path, void *names, size_t bytes)');
const getxattr = libc.func('long getxattr(const char *path, void *name, void *value, size_t)');
const setxattr = libc.func('int setxattr(const char *path, void *name, void *value, size_t, int)');
const removexattr = libc.func('int removexattr(const char *path, void *name)');

/** The next data or hole at or after `offset`; undefined past the last one. */
export function seek(fd: number, offset: number, to: keyof typeof SEEK): number | undefined {
  const found = Number(lseek(fd, offset, SEEK[to]));
  if (found >= 0) return found;
  const code = errnoName();
  if (code === 'ENXIO') return undefined;
  throw systemError(code, 'lseek');
}

/** Returns false if the filesystem cannot punch holes. */
export function punchHole(fd: number, offset: number, length: number): boolean {
  return fallocate(fd, PUNCH_HOLE_KEEP_SIZE, offset, length) === 0;
}

/** Reflinks a range to the same offset of `to`. Returns false if the filesystem refuses. */
export function cloneRange(from: number, to: number, offset: number, length: number): boolean {
  const range = BigInt64Array.from([from, offset, length, offset], BigInt);
  return ioctl(to, FICLONERANGE, 'void *', range) === 0;
}

/** Writes dirty pages back, without the cache flush of fdatasync(2). */
export function writeBack(fd: number): void {
  check(syncRange(fd, 0, 0, SYNC_RANGE_AND_WAIT), 'sync_file_range');
}

/** Evicts clean pages, so that the next read comes from the disk. */
export function dropCache(fd: number): void {
  fadvise(fd, 0, 0, FADV_DONTNEED);
}

export function syncFilesystem(fd: number): void {
  check(syncfs(fd), 'syncfs');
}

/** On a worker thread, whose errno is not available. */
export async function syncFilesystemAsync(fd: number): Promise<void> {
  if (Number(await promisify(syncfs.async)(fd)) < 0) throw systemError('EIO', 'syncfs');
}

/** Unlike Node's `utimes`, keeps nanoseconds. */
export function setMtime(path: string, ns: bigint): void {
  const fraction = ((ns % NS_PER_SECOND) + NS_PER_SECOND) % NS_PER_SECOND;
  const times = BigInt64Array.of(0n, UTIME_OMIT, (ns - fraction) / NS_PER_SECOND, fraction);
  check(utimensat(AT_FDCWD, path, times, 0), 'utimensat');
}

/** Atomically swaps two paths of one filesystem. */
export function exchangePaths(a: string, b: string): void {
  check(renameat2(AT_FDCWD, a, AT_FDCWD, b, RENAME_EXCHANGE), `exchange ${a} and ${b}`);
}

const scratch = Buffer.allocUnsafeSlow(XATTR_BYTES);
const cName = (name: string): Buffer => terminated(Buffer.from(name, 'latin1'));

export interface ChildStats {
  /** Neither a directory nor a file with several names. */
  readonly isSingleFile: boolean;
  readonly ino: bigint;
  readonly size: bigint;
  readonly blocks: bigint;
  readonly ctimeNs: bigint;
}

const statxBytes = Buffer.allocUnsafeSlow(STATX.bytes);
const statxView = new DataView(statxBytes.buffer);

/** An lstat relative to a descriptor, which Node lacks. `name` is latin1. Undefined on any error. */
export function statChild(dir: number, name: string): ChildStats | undefined {
  scratch[scratch.write(name, 'latin1')] = 0;
  if (statx(dir, scratch, AT_SYMLINK_NOFOLLOW, STATX_BASIC_STATS, statxBytes) < 0) return undefined;
  const type = statxView.getUint16(STATX.mode, true) & constants.S_IFMT;
  const nanoseconds = BigInt(statxView.getUint32(STATX.ctime + 8, true));
  return {
    isSingleFile: type !== constants.S_IFDIR && statxView.getUint32(STATX.nlink, true) === 1,
    ino: statxView.getBigInt64(STATX.ino, true),
    size: statxView.getBigInt64(STATX.size, true),
    blocks: statxView.getBigInt64(STATX.blocks, true),
    ctimeNs: statxView.getBigInt64(STATX.ctime, true) * NS_PER_SECOND + nanoseconds,
  };
}

/** Names and values of extended attributes are bytes, here as latin1 strings. */
export function listXattrs(path: string): string[] {
  const bytes = Number(listxattr(path, scratch, scratch.length));
  if (bytes < 0 && UNSUPPORTED.includes(errnoName())) return [];
  check(bytes, 'listxattr');
  return scratch.toString('latin1', 0, bytes).split('\0').filter(Boolean);
}

/** Undefined if the attribute does not exist. */
export function getXattr(path: string, name: string): string | undefined {
  const bytes = Number(getxattr(path, cName(name), scratch, scratch.length));
  if (bytes < 0 && ['ENODATA', ...UNSUPPORTED].includes(errnoName())) return undefined;
  check(bytes, `getxattr ${name}`);
  return scratch.toString('latin1', 0, bytes);
}

export function setXattr(path: string, name: string, value: string): void {
  const bytes = Buffer.from(value, 'latin1');
  check(setxattr(path, cName(name), bytes, bytes.length, 0), `setxattr ${name}`);
}

export function removeXattr(path: string, name: string): void {
  check(removexattr(path, cName(name)), `removexattr ${name}`);
}

/**
 * Waits for the write calls in progress, which set the ctime when they began. Removing an attribute that
 * does not exist takes the inode's lock exclusively, and changes nothing.
 */
export function awaitWrites(fd: number): void {
  removexattr(`/proc/self/fd/${fd}`, cName('trusted.swarm-ts.absent'));
}

function check(result: number, call: string): void {
  if (result < 0) throw systemError(errnoName(), call);
}
