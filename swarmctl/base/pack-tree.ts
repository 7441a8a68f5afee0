import { type BigIntStats, createReadStream, lstatSync, readdirSync } from 'node:fs';
import { lstat, readlink, stat } from 'node:fs/promises';
import { join, posix, resolve } from 'node:path';
import { Readable } from 'node:stream';
import {
  bytesOf,
  decodeUtf8,
  type Entry,
  encodeUtf8,
  HardLinks,
  mtimeOf,
  statEntry,
  typeOf,
} from '../../common/formats/tar/entry.ts';
import { endMarker, packEntry } from '../../common/formats/tar/writer.ts';
import { loadCapabilities } from './capabilities.ts';
import { fileMode, linkTarget } from './platform/files.ts';
import { IS_WINDOWS } from './platform/paths.ts';

export interface PackOptions {
  /** What `path` itself is called in the archive; '.' for its content alone. */
  readonly name: string;
  /** Links named by the caller are followed; those below never are. */
  readonly followLink: boolean;
  /** Keep user and group; else everything belongs to root. */
  readonly keepOwner: boolean;
  /** What to leave out of `path`, by the path below it: `itself` is a directory with content that may stay. */
  readonly omits?: (path: string) => 'whole' | 'itself' | undefined;
}

/** A tar of `path` and all below it. */
export function packTree(path: string, options: PackOptions): Readable {
  return Readable.from(packAll(path, options), { objectMode: false });
}

async function* packAll(root: string, options: PackOptions): AsyncGenerator<Buffer> {
  for await (const { entry, path } of treeEntries(root, options)) {
    // A file that grows meanwhile is truncated to the size in its header.
    yield* packEntry(entry, () => createReadStream(bytesOf(path), { end: entry.size - 1 }));
  }
  yield endMarker();
}

/** The entries of that tar, each with the path of its file as bytes. */
export async function* treeEntries(
  root: string,
  options: PackOptions,
): AsyncGenerator<{ entry: Entry; path: string }> {
  const top = encodeUtf8(IS_WINDOWS ? resolve(root) : root);
  const capabilities = await loadCapabilities();
  const links = new HardLinks();
  const topName = encodeUtf8(options.name);
  const first = await (options.followLink ? stat : lstat)(bytesOf(top), { bigint: true });
  for (const { path, below, stats } of walk({ path: top, below: '', stats: first }, options)) {
    const type = typeOf(stats);
    if (!type) continue;
    const name = below ? `${topName}/${below}` : topName;
    const firstName = links.firstPath(name, stats);
    const entry: Entry = {
      ...statEntry(name, firstName ? 'link' : type, stats),
      ...(options.keepOwner ? {} : { uid: 0, gid: 0 }),
      mode: fileMode(stats.mode),
      mtime: mtimeOf(stats.mtimeMs),
      target: firstName ?? (type === 'symlink' ? await readLink(path) : ''),
      xattrs: (type === 'file' && capabilities?.read(path)) || [],
    };
    yield { entry, path };
  }
}

async function readLink(path: string): Promise<string> {
  return linkTarget(path, await readlink(bytesOf(path), 'latin1'));
}

/** Paths hold bytes, as in an `Entry`. */
interface Item {
  readonly path: string;
  /** Relative to the top of the tree. */
  readonly below: string;
  readonly stats: BigIntStats;
}

/** Synchronous calls are several times faster for many small files. */
function* walk(item: Item, options: PackOptions): Generator<Item> {
  const omitted = item.below === '' ? undefined : options.omits?.(decodeUtf8(item.below));
  if (!omitted) yield item;
  if (omitted === 'whole' || !item.stats.isDirectory()) return;
  for (const name of readdirSync(bytesOf(item.path), 'latin1').sort()) {
    const path = join(item.path, name);
    const stats = lstatSync(bytesOf(path), { bigint: true });
    yield* walk({ path, below: posix.join(item.below, name), stats }, options);
  }
}
