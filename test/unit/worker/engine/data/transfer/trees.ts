import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  getXattr,
  listXattrs,
  setMtime,
  setXattr,
} from '../../../../../../worker/runtime/system/file-syscalls.ts';
import { mkfifo, mknod } from '../../../../../../worker/runtime/system/libc.ts';

export const MIB = 1024 * 1024;
export const AS_ROOT = { skip: process.getuid?.() !== 0 && 'setting owners requires root' };

/** user::rw-, user:1234:r--, group::r--, mask::r--, other::--- */
export const ACL = Buffer.from(
  '0200000001000600ffffffff02000400d204000004000400ffffffff10000400ffffffff20000000ffffffff',
  'hex',
).toString('latin1');
const NET_RAW = Buffer.from('0100000200200000000000000000000000000000', 'hex').toString('latin1');

export interface Cleanup {
  after(action: () => unknown): void;
}

export function scratch(t: Cleanup): string {
  const dir = fs.mkdtempSync(join(tmpdir(), 'swarm-transfer-'));
  t.after(() => execFileSync('rm', ['-rf', dir]));
  return dir;
}

export function writeAt(path: string, position: number, data: string | Buffer): void {
  const fd = fs.openSync(path, fs.constants.O_WRONLY | fs.constants.O_CREAT);
  const bytes = Buffer.from(data as string);
  fs.writeSync(fd, bytes, 0, bytes.length, position);
  fs.closeSync(fd);
}

/** One of everything that a copy must keep. */
export function plantTree(dir: string): void {
  const at = (name: string) => join(dir, name);
  const long = `sub/${'d'.repeat(150)}`;
  fs.mkdirSync(at(long), { recursive: true });
  fs.writeFileSync(at(`${long}/${'f'.repeat(200)}`), 'long');
  fs.writeFileSync(at('sub/plain'), 'plain');
  fs.writeFileSync(at('empty'), '');
  fs.writeFileSync(Buffer.from(at('sub/\xff\xfe\n'), 'latin1'), 'not UTF-8');
  fs.symlinkSync(Buffer.from(`/\xff/${'t'.repeat(120)}`, 'latin1'), at('symlink'));
  fs.lchownSync(at('symlink'), 7, 8);
  fs.writeFileSync(at('setuid'), 'program');
  fs.chownSync(at('setuid'), 3_000_000, 4_000_000);
  fs.chmodSync(at('setuid'), 0o6755);
  setXattr(at('setuid'), 'security.capability', NET_RAW);
  fs.linkSync(at('setuid'), at('sub/hard-link'));
  writeAt(at('sparse'), 3 * MIB - 2, 'across blocks');
  writeAt(at('sparse'), 40 * MIB, 'end');
  fs.truncateSync(at('sparse'), 64 * MIB);
  writeAt(at('hole'), 0, '');
  fs.truncateSync(at('hole'), MIB);
  mkfifo(at('fifo'), 0o640);
  mknod(at('device'), fs.constants.S_IFCHR | 0o600, { major: 240, minor: 300 });
  setXattr(at('empty'), 'user.bin=ary%', '\x00\xff\n');
  setXattr(at('empty'), 'system.posix_acl_access', ACL);
  setXattr(at('sub'), 'system.posix_acl_default', ACL);
  setMtime(at('sub/plain'), -1_500_000_000n);
  fs.chownSync(dir, 70, 70);
  fs.chmodSync(dir, 0o1750);
}

/** Describes a tree by path, independently of the code under test. */
export function snapshot(root: string): Record<string, unknown> {
  const found: Record<string, unknown> = {};
  const firstNames = new Map<bigint, string>();
  const visit = (name: string) => {
    const path = Buffer.from(`${root}${name}`, 'latin1');
    const stats = fs.lstatSync(path, { bigint: true });
    const { gid, ino, mode, mtimeNs, rdev, uid } = stats;
    if (!firstNames.has(ino)) firstNames.set(ino, name);
    const text = path.toString('latin1');
    const hasXattrs = !stats.isSymbolicLink() && text === path.toString();
    found[name] = {
      ...{ gid, mode, mtimeNs, rdev, uid, inode: firstNames.get(ino) },
      xattrs: (hasXattrs ? listXattrs(text).sort() : []).map((key) => [key, getXattr(text, key)]),
      target: stats.isSymbolicLink() && fs.readlinkSync(path, 'latin1'),
      content: stats.isFile() && createHash('sha1').update(fs.readFileSync(path)).digest('hex'),
    };
    if (!stats.isDirectory()) return;
    for (const child of fs.readdirSync(path, 'latin1').sort()) visit(`${name}/${child}`);
  };
  visit('');
  return found;
}

export const allocated = (path: string): number => fs.statSync(path).blocks * 512;

/** Returns once the kernel's coarse clock has ticked. Changes the ctime of `dir`. */
export function awaitNextCtime(dir: string): void {
  const touch = () => {
    fs.chmodSync(dir, 0o700);
    return fs.statSync(dir, { bigint: true }).ctimeNs;
  };
  for (const first = touch(); touch() === first; );
}
