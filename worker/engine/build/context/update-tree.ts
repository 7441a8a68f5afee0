import { lstat, rmdir, unlink } from 'node:fs/promises';
import type { Clock } from '../../../../common/async/clock.ts';
import { type Steps, TimeSlices } from '../../../../common/async/time-slices.ts';
import {
  type ContextEntry,
  type ContextManifest,
  encodeEntry,
} from '../../../../common/docker/build/context-manifest.ts';
import { bytesOf, encodeUtf8, mtimeOf } from '../../../../common/formats/tar/entry.ts';
import { endMarker, packEntry } from '../../../../common/formats/tar/writer.ts';
import { RootedFs } from '../../../runtime/system/rooted-fs.ts';
import { writeTree } from '../../files/write-archive.ts';
import type { BlobStore } from './blob-store.ts';

/** Turns `dir`, which has the files of `before`, into those of `after`. A failure leaves it in between. */
export async function updateTree(
  { blobs, clock }: { readonly blobs: BlobStore; readonly clock: Clock },
  dir: string,
  before: ContextManifest,
  after: ContextManifest,
): Promise<void> {
  const slices = new TimeSlices({ clock }, 'build context');
  const { removed, written } = await slices.run(difference(before, after));
  const locate = (path: string) => bytesOf(`${encodeUtf8(dir)}/${path}`);
  for (const { path, type } of removed.reverse())
    await (type === 'directory' ? rmdir : unlink)(locate(path));

  /** A blob has the time of its first upload. `make` and ETags need a reverted file to be newer too. */
  const timeOf = async ({ digest, path, type }: ContextEntry) => {
    if (type !== 'file') return clock.now();
    const uploaded = (await blobs.stat(digest))?.mtimeMs ?? 0;
    if (before.get(path)?.type !== 'file') return uploaded;
    const { mtimeMs } = await lstat(locate(path));
    return uploaded > mtimeMs ? uploaded : Math.max(clock.now(), mtimeMs + 1000);
  };
  async function* archive(): AsyncGenerator<Buffer> {
    for (const entry of written) {
      // With the prefix, no name looks like the magic number of a compressed archive.
      const path = `./${entry.path}`;
      const member = { ...entry, path, uid: 0, gid: 0, mtime: mtimeOf(await timeOf(entry)) };
      yield* packEntry(member, () => blobs.read(entry.digest, entry.size));
    }
    yield endMarker();
  }
  const root = RootedFs.at(dir);
  try {
    await writeTree(root, '/', archive(), { noOverwriteDirNonDir: true });
  } finally {
    root.close();
  }
}

function* difference(
  before: ContextManifest,
  after: ContextManifest,
): Steps<{ removed: ContextEntry[]; written: Iterable<ContextEntry> }> {
  const removed: ContextEntry[] = [];
  const written = new Map<string, ContextEntry>();
  for (const entry of before.values()) {
    if (after.get(entry.path)?.type !== entry.type) removed.push(entry);
    yield;
  }
  for (const entry of after.values()) {
    const old = before.get(entry.path);
    const isSame = old === entry || (old && encodeEntry(old) === encodeEntry(entry));
    if (!isSame || (entry.type === 'link' && written.has(entry.target)))
      written.set(entry.path, entry);
    yield;
  }
  return { removed, written: written.values() };
}
