// Every file is read and hashed for every build: no timestamp decides whether it has changed.
import { createHash, type Hash } from 'node:crypto';
import { closeSync, existsSync, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { errorMessage } from '../../common/base/errors.ts';
import { errorCode } from '../../common/base/system-errors.ts';
import { type ContextEntry, digestOf } from '../../common/docker/build/context-manifest.ts';
import {
  bytesOf,
  decodeUtf8,
  type Entry,
  encodeUtf8,
  parentOf,
} from '../../common/formats/tar/entry.ts';
import { paddingOf } from '../../common/formats/tar/format.ts';
import { endMarker, fileEntry, headersOf } from '../../common/formats/tar/writer.ts';
import { LINE_COMMENTS, readTextFile } from '../../common/formats/text-file.ts';
import { BUILD_LIMITS } from '../../common/limits/image.ts';
import { CliError } from '../base/cli-error.ts';
import { treeEntries } from '../base/pack-tree.ts';
import { type ContextOptions, dockerfileNames, selectFiles } from './context-files.ts';

const CHUNK_BYTES = 1024 * 1024;
const ATTEMPTS = 3;

export interface Member {
  readonly entry: Entry;
  /** The file's path as bytes, or the content itself. */
  readonly source: string | Buffer;
  /** '' unless it is a regular file. */
  readonly digest: string;
}

/** The state of a build context when it was read. Whatever is sent later must match it. */
export interface ContextSnapshot {
  /** The Dockerfile's path among the members; undefined for the default. */
  readonly dockerfile: string | undefined;
  readonly dockerfileText: string;
  /** The context as an archive has it, with the files that only the builder may read. */
  readonly members: readonly Member[];
  /** The paths of those files. */
  readonly hidden: readonly string[];
  /** The context as the steps see it. */
  readonly entries: readonly ContextEntry[];
}

export class ContextChanged extends CliError {
  constructor(path: string) {
    super(
      `${path} keeps changing while the build context is read: stop its writer, or list it in .dockerignore`,
    );
  }
}

/** Repeats `attempt`, which takes a new snapshot, while files change under it. */
export async function untilStable<T>(attempt: (isRetry: boolean) => Promise<T>): Promise<T> {
  for (let count = 1; ; count++) {
    try {
      return await attempt(count > 1);
    } catch (error) {
      if (!(error instanceof ContextChanged) || count === ATTEMPTS) throw error;
    }
  }
}

/** `archiveHash` gets the context's archive, without times. Throws ContextChanged. */
export async function takeSnapshot(
  directory: string,
  options: ContextOptions,
  archiveHash?: Hash,
): Promise<ContextSnapshot> {
  const dockerfileText = readDockerfile(directory, options);
  const { dockerfile, extra, hidden, omits } = selectFiles(directory, options);
  const members: Member[] = [];
  const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
  const add = (entry: Entry, source: Member['source']) => {
    const hash = createHash('sha256');
    archiveHash?.update(headersOf({ ...entry, mtime: '0' }));
    for (const chunk of chunksOf(source, entry.size, buffer)) {
      hash.update(chunk);
      archiveHash?.update(chunk);
    }
    archiveHash?.update(Buffer.alloc(paddingOf(entry.size)));
    members.push({ entry, source, digest: entry.type === 'file' ? hash.digest('hex') : '' });
  };
  try {
    const tree = treeEntries(directory, { name: '.', followLink: true, keepOwner: false, omits });
    for await (const { entry, path } of tree) add(entry, path);
  } catch (error) {
    throw asChange(error);
  }
  for (const [name, text] of Object.entries(extra))
    add(fileEntry(`./${name}`, Buffer.byteLength(text)), Buffer.from(text));
  archiveHash?.update(endMarker());
  if (readDockerfile(directory, options) !== dockerfileText)
    throw new ContextChanged('the Dockerfile');
  // The archive lacks the text of a Dockerfile that is behind a symlink.
  const member = `./${encodeUtf8(dockerfile ?? 'Dockerfile')}`;
  if (!members.some(({ digest, entry }) => digest && entry.path === member))
    archiveHash?.update(dockerfileText);
  return { dockerfile, dockerfileText, members, hidden, entries: visibleEntries(members, hidden) };
}

/** An archive of `members`. Throws ContextChanged before the last bytes of a file that differs from its snapshot. */
export function* packMembers(members: Iterable<Member>): Generator<Buffer> {
  let pending: Buffer[] = [];
  let size = 0;
  for (const member of members) {
    for (const part of partsOf(member)) {
      pending.push(part);
      size += part.length;
      if (size < CHUNK_BYTES) continue;
      yield Buffer.concat(pending);
      [pending, size] = [[], 0];
    }
  }
  yield Buffer.concat([...pending, endMarker()]);
}

function* partsOf({ digest, entry, source }: Member): Generator<Buffer> {
  yield headersOf(entry);
  const hash = createHash('sha256');
  let left = entry.size;
  for (const chunk of chunksOf(source, entry.size)) {
    hash.update(chunk);
    left -= chunk.length;
    if (left === 0 && hash.digest('hex') !== digest)
      throw new ContextChanged(decodeUtf8(`${source}`));
    yield chunk;
  }
  yield Buffer.alloc(paddingOf(entry.size));
}

export function memberOf(name: string, source: Buffer): Member {
  return { entry: fileEntry(name, source.length), source, digest: digestOf(source) };
}

/** The first `size` bytes, so a log that only grows does not count as changed. Synchronous for speed. */
function* chunksOf(source: Member['source'], size: number, reused?: Buffer): Generator<Buffer> {
  if (typeof source !== 'string') return yield source;
  if (size === 0) return;
  let fd: number | undefined;
  try {
    fd = openSync(bytesOf(source), 'r');
    for (let left = size; left > 0; ) {
      const length = Math.min(left, CHUNK_BYTES);
      const buffer = reused ?? Buffer.allocUnsafe(length);
      const count = readSync(fd, buffer, 0, length, null);
      if (count === 0) throw new ContextChanged(decodeUtf8(source));
      left -= count;
      yield buffer.subarray(0, count);
    }
  } catch (error) {
    throw asChange(error);
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
}

function asChange(error: unknown): unknown {
  const isGone = ['ENOENT', 'ENOTDIR', 'EISDIR'].includes(errorCode(error));
  return isGone ? new ContextChanged((error as NodeJS.ErrnoException).path ?? 'a file') : error;
}

function visibleEntries(members: readonly Member[], hidden: readonly string[]): ContextEntry[] {
  const skipped = new Set(['', ...hidden.map(encodeUtf8)]);
  const all = new Map<string, ContextEntry>();
  const visible = new Map<string, ContextEntry>();
  const add = (entry: ContextEntry) => {
    const parent = parentOf(entry.path);
    // An ignored directory may hold an exception.
    if (parent && !visible.has(parent))
      add({ ...fileEntry(parent, 0, { mode: 0o755 }), type: 'directory', digest: '' });
    visible.set(entry.path, entry);
  };
  for (const { digest, entry } of members) {
    const path = entry.path.slice('./'.length);
    const own = { ...entry, path, digest };
    const first = entry.type === 'link' ? all.get(entry.target.slice('./'.length)) : undefined;
    all.set(path, own);
    if (skipped.has(path)) continue;
    if (!first) add(own);
    else if (skipped.has(first.path)) add({ ...first, path });
    else add({ ...own, target: first.path, digest: first.digest });
  }
  return [...visible.values()];
}

function readDockerfile(directory: string, { dockerfile }: ContextOptions): string {
  if (dockerfile === false) return '';
  if (typeof dockerfile === 'object') return dockerfile.text;
  const names = dockerfileNames(dockerfile);
  const name = names.find((one) => existsSync(join(directory, one)));
  if (!name) throw new CliError(`Dockerfile "${names[0]}" is missing from the build context`);
  try {
    return readTextFile(join(directory, name), BUILD_LIMITS.dockerfile, LINE_COMMENTS);
  } catch (error) {
    throw new CliError(`cannot read ${name}: ${errorMessage(error)}`);
  }
}
