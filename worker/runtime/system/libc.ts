import { fchmodSync, writeFileSync } from 'node:fs';
import koffi from 'koffi';
import { SwarmError } from '../../../common/base/errors.ts';

/**
 * The few system calls that Node does not offer. A call takes microseconds where a spawned program
 * takes milliseconds. All are synchronous: on a remote mount, call them only in a helper process.
 */

export const MountFlag = {
  readOnly: 1,
  noSuid: 2,
  noDev: 4,
  noExec: 8,
  synchronous: 16,
  remount: 32,
  noAccessTimes: 1024,
  noDirectoryAccessTimes: 2048,
  bind: 4096,
  recursive: 16384,
  private: 1 << 18,
  relativeAccessTimes: 1 << 21,
} as const;

/** The flags that restrict a mount. A bind remount clears those that it does not repeat. */
export const RESTRICTIONS = {
  ro: MountFlag.readOnly,
  nosuid: MountFlag.noSuid,
  nodev: MountFlag.noDev,
  noexec: MountFlag.noExec,
} as const;

const UMOUNT_DETACH = 2;
const PR_SET_PDEATHSIG = 1;
const MFD_CLOEXEC = 1;
const SIGKILL = 9;
const RLIMIT = { core: 4, openFiles: 7, addressSpace: 9 };
const RLIMIT_BYTES = 16;
/** `struct statvfs` on 64-bit architectures. Its flags have the values of `RESTRICTIONS`. */
const STATVFS = { bytes: 112, flagsAt: 72 };
const AT_EMPTY_PATH = 0x1000;
const AT_RECURSIVE = 0x8000;
const MOUNT_ATTR_BYTES = 32;
const PER_LINUX32 = 8;
const F_SETPIPE_SZ = 1031;
/** The same on every architecture. */
const SYS_OPENAT2 = 437;
const SYS_MOUNT_SETATTR = 442;
const OPEN_HOW_BYTES = 24;
const RESOLVE_NO_MAGICLINKS = 0x02;
const RESOLVE = { inRoot: 0x10, beneath: 0x08 };
/** Any rename on the machine can disturb a path with ".." in it. */
const OPEN_TRIES = 100;
const LINK_BYTES_MAX = 4096;

/** Holds a file without opening it: no pipe waits for its other end, no device notices. */
export const O_PATH = 0o10000000;
/** Node sets it by itself: no program that we start, and so no container, gets a descriptor of ours. */
const O_CLOEXEC = 0o2000000;

const program = koffi.load(null as unknown as string);
const mkfifoCall = program.func('int mkfifo(const void *path, uint32_t mode)');
const mountCall = program.func(
  'int mount(const char *source, const char *target, const char *type, unsigned long flags, const char *data)',
);
const umountCall = program.func('int umount2(const char *target, int flags)');
const mknodCall = program.func('int mknod(const void *path, uint32_t mode, uint64_t device)');
const readlinkCall = program.func(
  'long readlinkat(int directory, const char *path, void *text, size_t bytes)',
);
const syscall = program.func('long syscall(long number, ...)');
const fcntlCall = program.func('int fcntl(int fd, int command, ...)');
const fstatvfsCall = program.func('int fstatvfs(int fd, void *result)');
const memfdCall = program.func('int memfd_create(const char *name, unsigned int flags)');
const prlimitCall = program.func(
  'int prlimit(int pid, int resource, const void *limit, void *old)',
);
const personalityCall = program.func('int personality(unsigned long persona)');
const prctlCall = program.func('int prctl(int option, ...)');

export function mkfifo(path: string | Buffer, mode: number): void {
  if (mkfifoCall(terminated(path), mode) !== 0) throw systemError(errnoName(), `mkfifo ${path}`);
}

export function mount(
  source: string,
  target: string,
  type: string,
  flags: number,
  data: string,
): void {
  check('mount', target, mountCall(source, target, type, flags, data));
}

/** The `RESTRICTIONS` of the mount that `fd` is on; none if the filesystem does not tell. */
export function mountFlags(fd: number): number {
  const result = Buffer.alloc(STATVFS.bytes);
  if (fstatvfsCall(fd, result) !== 0) return 0;
  const flags = result.readUInt32LE(STATVFS.flagsAt);
  return Object.values(RESTRICTIONS).reduce((sum: number, flag) => sum | (flags & flag), 0);
}

/** Makes the mount at `fd` and its submounts read-only. Returns false before Linux 5.12. */
export function makeTreeReadOnly(fd: number): boolean {
  const attributes = Buffer.alloc(MOUNT_ATTR_BYTES);
  attributes.writeBigUInt64LE(BigInt(MountFlag.readOnly), 0);
  const where = ['int', fd, 'str', '', 'int', AT_EMPTY_PATH | AT_RECURSIVE];
  const what = ['void *', attributes, 'size_t', MOUNT_ATTR_BYTES];
  return Number(syscall(SYS_MOUNT_SETATTR, ...where, ...what)) === 0;
}

/** The descriptor of a private file that is on no disk, and ends with this process. */
export function memoryFile(content: string): number {
  const fd: number = memfdCall('secret', MFD_CLOEXEC);
  if (fd < 0) throw systemError(errnoName(), 'memfd_create');
  fchmodSync(fd, 0o600);
  writeFileSync(fd, content);
  return fd;
}

/** Has the kernel kill this process when its parent exits, even while it is blocked. */
export function dieWithParent(): void {
  prctlCall(PR_SET_PDEATHSIG, 'unsigned long', SIGKILL);
}

/** An arm64 kernel refuses this personality if the CPU or its configuration has no 32-bit mode. */
export function supportsLinux32(): boolean {
  const previous: number = personalityCall(PER_LINUX32);
  if (previous >= 0) personalityCall(previous);
  return previous >= 0;
}

/** Makes every later execve and open of a process and its new children fail. Does nothing without permission. */
export function revokeResources(pid: number): void {
  const zero = Buffer.alloc(RLIMIT_BYTES);
  for (const resource of Object.values(RLIMIT)) prlimitCall(pid, resource, zero, null);
}

export function mknod(
  path: string | Buffer,
  mode: number,
  device: { major: number; minor: number },
): void {
  const { major, minor } = device;
  const low = BigInt(minor & 0xff) | (BigInt(major & 0xfff) << 8n);
  const high = (BigInt(minor) & ~0xffn) << 12n;
  if (mknodCall(terminated(path), mode, low | high) !== 0)
    throw systemError(errnoName(), `mknod ${path}`);
}

/**
 * Holds `path` below the directory `root` as if that were the root of the file system: neither links
 * nor ".." lead out of it, whoever changes them meanwhile (openat2 with RESOLVE_IN_ROOT, Linux 5.6).
 * With `beneath`, a path that would leave `root` fails with EXDEV instead.
 * Throws an error with a `code` such as ENOENT.
 */
export function openInRoot(
  root: number,
  path: string | Buffer,
  flags: number,
  resolve: keyof typeof RESOLVE = 'inRoot',
): number {
  const how = Buffer.alloc(OPEN_HOW_BYTES);
  how.writeBigUInt64LE(BigInt(flags | O_PATH | O_CLOEXEC), 0);
  how.writeBigUInt64LE(BigInt(RESOLVE[resolve] | RESOLVE_NO_MAGICLINKS), 16);
  const where = ['int', root, 'void *', terminated(path)];
  const size = ['size_t', OPEN_HOW_BYTES];
  for (let tries = 1; ; tries++) {
    const fd = Number(syscall(SYS_OPENAT2, ...where, 'void *', how, ...size));
    if (fd >= 0) return fd;
    const code = errnoName();
    if (code !== 'EAGAIN' || tries === OPEN_TRIES) throw systemError(code, `open ${path}`);
  }
}

/** The target of the link that the descriptor `fd` holds. */
export function readLink(fd: number): Buffer {
  const text = Buffer.alloc(LINK_BYTES_MAX);
  const bytes = Number(readlinkCall(fd, '', text, text.length));
  if (bytes < 0) throw systemError(errnoName(), 'readlink');
  return text.subarray(0, bytes);
}

/** Lazily, so that a process that still looks at it cannot make it fail. */
export function unmount(target: string): void {
  check('umount', target, umountCall(target, UMOUNT_DETACH));
}

/** Enlarges a pipe's buffer as far as the system allows; a smaller one works too. */
export function setPipeSize(fd: number, bytes: number): void {
  fcntlCall(fd, F_SETPIPE_SZ, 'int', bytes);
}

/** As C wants its strings. */
export const terminated = (path: string | Buffer): Buffer =>
  Buffer.concat([Buffer.from(path as string), Buffer.alloc(1)]);

export function systemError(code: string, what: string): Error {
  return Object.assign(new Error(`${code}: ${what}`), { code });
}

function check(call: string, path: string, result: number): void {
  if (result === 0) return;
  throw new SwarmError('SWM_INTERNAL', `${call} ${path}: ${errnoName()}`);
}

export function errnoName(): string {
  const errno = koffi.errno();
  const known = Object.entries(koffi.os.errno).find(([, value]) => value === errno);
  return known?.[0] ?? String(errno);
}
