import type { Stats } from 'node:fs';
import { posix } from 'node:path';
import {
  CAPABILITY_XATTR,
  type Entry,
  encodeUtf8,
  mtimeOf,
  withPrefix,
} from '../../../common/formats/tar/entry.ts';
import { endMarker, packEntry } from '../../../common/formats/tar/writer.ts';
import type { HeldFile } from '../../runtime/system/held-file.ts';
import { using } from '../../runtime/system/held-file.ts';
import type { RootedFs } from '../../runtime/system/rooted-fs.ts';
import { describe, type OpenEntry, xattrsOf } from './tree/entry.ts';
import { walkAsync } from './tree/walk.ts';

const CHUNK_BYTES = 64 * 1024;

/** Go's os.FileMode bits, from which Docker clients read the file type. */
const GO_MODE = {
  dir: 2 ** 31,
  symlink: 2 ** 27,
  device: 2 ** 26,
  pipe: 2 ** 25,
  socket: 2 ** 24,
  setuid: 2 ** 23,
  setgid: 2 ** 22,
  charDevice: 2 ** 21,
  sticky: 2 ** 20,
};

export interface PathStat {
  readonly name: string;
  readonly size: number;
  readonly mode: number;
  readonly mtime: string;
  readonly linkTarget: string;
}

/** Stats a path in a container. A symlink is not followed, but its target is reported. */
export function statPath(root: RootedFs, path: string): PathStat {
  return using(root.hold(path), (file) => {
    const stats = file.stats();
    const target = stats.isSymbolicLink() ? `${file.linkTarget()}` : '';
    const clean = posix.normalize(`/${path}`);
    return {
      name: posix.basename(clean),
      size: stats.size,
      mode: goMode(stats),
      mtime: stats.mtime.toISOString(),
      linkTarget: target && posix.resolve(posix.dirname(clean), target),
    };
  });
}

/** A recursive tar of `path`, with entry names as `docker cp` expects. */
export async function* readTree(root: RootedFs, path: string): AsyncGenerator<Buffer> {
  const name = encodeUtf8(topName(path));
  for await (const found of walkAsync(root.hold(path))) {
    yield* pack(found, found.path ? `${name}/` : name);
  }
  yield endMarker();
}

/** The Docker CLI replaces this prefix with the destination's name, so it must be exact. */
function topName(path: string): string {
  if (/(^|\/)\.\/*$/.test(path)) return '.';
  return posix.basename(posix.normalize(`/${path}`));
}

/** A tar of the whole filesystem, with names relative to the root. */
export async function* readWhole(root: RootedFs): AsyncGenerator<Buffer> {
  for await (const found of walkAsync(root.hold('/'))) {
    if (found.path) yield* pack(found, '');
  }
  yield endMarker();
}

function pack(found: OpenEntry, prefix: string): AsyncIterable<Buffer> {
  const { file, stats, type } = found;
  const xattrs = type === 'file' ? capabilityOf(file) : [];
  const entry = { ...describe(found, xattrs), mtime: mtimeOf(stats.mtimeMs) };
  return packEntry(withPrefix(prefix, entry), () => readExactly(file, entry.size));
}

function capabilityOf(file: HeldFile): Entry['xattrs'] {
  try {
    return xattrsOf(file, [CAPABILITY_XATTR]);
  } catch {
    // A malformed capability, or a filesystem that refuses the call, must not fail the copy.
    return [];
  }
}

/** A file that shrinks during the read is zero-padded; one that grows is truncated. */
async function* readExactly(file: HeldFile, size: number): AsyncGenerator<Buffer> {
  const source = await file.read();
  try {
    for (let missing = size; missing > 0; ) {
      const chunk = Buffer.alloc(Math.min(missing, CHUNK_BYTES));
      const length = (await source.read(chunk)).bytesRead || chunk.length;
      missing -= length;
      yield chunk.subarray(0, length);
    }
  } finally {
    await source.close();
  }
}

function goMode(stats: Stats): number {
  const { mode } = stats;
  let result = mode & 0o777;
  if (stats.isDirectory()) result += GO_MODE.dir;
  if (stats.isSymbolicLink()) result += GO_MODE.symlink;
  if (stats.isFIFO()) result += GO_MODE.pipe;
  if (stats.isSocket()) result += GO_MODE.socket;
  if (stats.isBlockDevice() || stats.isCharacterDevice()) result += GO_MODE.device;
  if (stats.isCharacterDevice()) result += GO_MODE.charDevice;
  if (mode & 0o4000) result += GO_MODE.setuid;
  if (mode & 0o2000) result += GO_MODE.setgid;
  if (mode & 0o1000) result += GO_MODE.sticky;
  return result;
}
