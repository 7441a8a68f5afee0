import type { Stats } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { posix } from 'node:path';
import type { Writable } from 'node:stream';
import { type Pack, pack } from 'tar-stream';
import { type HeldFile, unlessMissing } from '../../runtime/held-file.ts';
import type { RootedFs } from '../../runtime/rooted-fs.ts';
import { headerOf, type NewHeader } from './file-header.ts';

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
  const file = root.hold(path);
  try {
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
  } finally {
    file.close();
  }
}

/** A recursive tar of `path`, with entry names as `docker cp` expects. */
export async function* readTree(root: RootedFs, path: string): AsyncGenerator<Buffer> {
  const file = root.hold(path);
  yield* written(file, (tar) => writeEntry(tar, file, topName(path), new Map()));
}

/** The Docker CLI replaces this prefix with the destination's name, so it must be exact. */
function topName(path: string): string {
  if (/(^|\/)\.\/*$/.test(path)) return '.';
  return posix.basename(posix.normalize(`/${path}`));
}

/** A tar of the whole filesystem, with names relative to the root. */
export async function* readWhole(root: RootedFs): AsyncGenerator<Buffer> {
  const top = root.hold('/');
  yield* written(top, (tar) => writeChildren(tar, top, '', new Map()));
}

async function* written(
  file: HeldFile,
  write: (tar: Pack) => Promise<void>,
): AsyncGenerator<Buffer> {
  const tar = pack();
  // The reader gets the error.
  tar.on('error', () => {});
  const writing = write(tar)
    .then(() => tar.finalize())
    .catch((error: Error) => tar.destroy(error));
  try {
    yield* tar as unknown as AsyncIterable<Buffer>;
  } finally {
    tar.destroy();
    await writing;
    file.close();
  }
}

/** `seen` holds the first name of each multiply linked file; later names become hard links. */
async function writeEntry(
  tar: Pack,
  file: HeldFile,
  name: string,
  seen: Map<string, string>,
): Promise<void> {
  const header = headerOf(file, name);
  if (header?.type === 'directory') {
    await add(tar, { ...header, name: `${name}/` });
    return writeChildren(tar, file, `${name}/`, seen);
  }
  if (header?.type !== 'file') return header && add(tar, header);
  const { dev, ino, nlink } = file.stats();
  const first = nlink > 1 ? seen.get(`${dev}:${ino}`) : undefined;
  if (first) return add(tar, { ...header, size: 0, type: 'link', linkname: first });
  if (nlink > 1) seen.set(`${dev}:${ino}`, name);
  await addFile(tar, file, header);
}

async function writeChildren(
  tar: Pack,
  dir: HeldFile,
  prefix: string,
  seen: Map<string, string>,
): Promise<void> {
  for (const child of await dir.names()) {
    const file = unlessMissing(() => dir.hold(child));
    try {
      if (file) await writeEntry(tar, file, `${prefix}${child}`, seen);
    } finally {
      file?.close();
    }
  }
}

function add(tar: Pack, header: NewHeader): Promise<void> {
  return withEntry(tar, header, async (entry) => void entry.end());
}

/** A file that shrinks during the read is zero-padded; one that grows is truncated. */
async function addFile(tar: Pack, file: HeldFile, header: NewHeader): Promise<void> {
  const { size = 0 } = header;
  if (size === 0) return add(tar, header);
  const source = await file.read();
  try {
    await withEntry(tar, header, (entry) => copyExactly(source, size, entry));
  } finally {
    await source.close();
  }
}

/** Resolves when the entry that `write` ends has been written to the archive. */
function withEntry(
  tar: Pack,
  header: NewHeader,
  write: (entry: Writable) => Promise<void>,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const done = (error?: Error | null) => (error ? reject(error) : resolve());
    const entry = tar.entry(header, done) as unknown as Writable;
    // `done` gets the error too.
    entry.on('error', () => {});
    write(entry).catch((error: Error) => entry.destroy(error));
  });
}

async function copyExactly(source: FileHandle, size: number, entry: Writable): Promise<void> {
  let missing = size;
  const write = async (chunk: Buffer) => {
    missing -= chunk.length;
    if (!entry.write(chunk)) await drained(entry);
  };
  const chunks = source.createReadStream({ end: size - 1, autoClose: false });
  for await (const chunk of chunks) await write(chunk);
  while (missing > 0) await write(Buffer.alloc(Math.min(missing, 64 * 1024)));
  entry.end();
}

/** Rejects if the reader has closed. */
function drained(entry: Writable): Promise<void> {
  return new Promise((resolve, reject) => {
    const finish = (action: () => void) => {
      entry.off('drain', onDrain).off('close', onClose);
      action();
    };
    const onDrain = () => finish(resolve);
    const onClose = () => finish(() => reject(new Error('the archive reader has closed')));
    entry.on('drain', onDrain).on('close', onClose);
  });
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
