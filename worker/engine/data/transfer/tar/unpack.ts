import { ftruncateSync } from 'node:fs';
import { errorMessage, isSwarmError, SwarmError } from '../../../../../common/base/errors.ts';
import { errorCode } from '../../../../../common/base/system-errors.ts';
import { LABELS_COMMENT } from '../../../../../common/data/volume-archive.ts';
import {
  decodeUtf8,
  type Entry,
  mtimeOf,
  quoted,
} from '../../../../../common/formats/tar/entry.ts';
import { EXPANDED_COMMENT } from '../../../../../common/formats/tar/expand-sparse.ts';
import { notTar } from '../../../../../common/formats/tar/format.ts';
import {
  type TarMember,
  TarReader,
  unsupported,
} from '../../../../../common/formats/tar/reader.ts';
import { ARCHIVE_LIMITS } from '../../../../../common/limits/image.ts';
import { checkLimit } from '../../../../../common/limits/limit.ts';
import { FREE_VOLUME_SPACE } from '../../../../../common/remedies/disk-space.ts';
import { mapOf, string } from '../../../../../common/system/storage/shape.ts';
import { checkConfigSize } from '../../../../runtime/config-size.ts';
import { decompressed } from '../../../../runtime/image/store/compression.ts';
import { setMtime } from '../../../../runtime/system/file-syscalls.ts';
import { HeldFile, unlessMissing, using } from '../../../../runtime/system/held-file.ts';
import { DirectoryTimes } from '../../../files/tree/directory-times.ts';
import {
  applyEntry,
  describe,
  type OpenEntry,
  openEntry,
  xattrsOf,
} from '../../../files/tree/entry.ts';
import { writeAll, writeSparse } from '../blocks.ts';
import { TreeWriter } from '../tree-writer.ts';
import { aclFromText } from './acl-text.ts';

const ACL_XATTRS = ['system.posix_acl_access', 'system.posix_acl_default'];

/**
 * Unpacks a whole archive into the empty directory `dir`, and syncs it. Returns the archive's labels.
 * Unless the archive has an entry for ".", `dir` gets the owner and permissions of `replaced`.
 */
export async function unpackVolume(
  dir: string,
  input: AsyncIterable<Buffer>,
  replaced?: string,
): Promise<Record<string, string>> {
  const tar = new TarReader(await decompressed(input));
  const tree = new TreeWriter(dir);
  try {
    const times = new DirectoryTimes();
    let isEmpty = true;
    for await (const member of tar.members()) {
      const entry = volumeEntry(member);
      isEmpty = false;
      await extract(tree, { ...member, entry }).catch((error: unknown) => {
        throw explained(entry.path, error);
      });
      times.add(entry);
    }
    if (isEmpty) throw notTar('it has no entries');
    if (replaced && !times.byPath.has('')) copyPermissions(replaced, dir);
    for (const [path, mtime] of times.byPath) {
      const directory = unlessMissing(() => tree.hold(path));
      if (directory) setMtime(directory.path, BigInt(mtime));
      directory?.close();
    }
    tree.sync();
    return labelsOf(tar.globals.get('comment') ?? '');
  } finally {
    tree.close();
  }
}

function copyPermissions(from: string, to: string): void {
  using(HeldFile.at(from), (source) => {
    const entry = describe(openEntry(source, '') as OpenEntry, xattrsOf(source, ACL_XATTRS));
    using(HeldFile.at(to), (target) =>
      applyEntry(target, { ...entry, mtime: mtimeOf(target.stats().mtimeMs) }),
    );
  });
}

function volumeEntry(member: TarMember): Entry {
  const { entry } = member;
  const target = entry.type === 'link' ? relativePath(entry.target) : entry.target;
  return { ...entry, path: relativePath(entry.path), target, xattrs: xattrsWithAcls(member) };
}

function xattrsWithAcls({ entry, records }: TarMember): Entry['xattrs'] {
  const xattrs = new Map(entry.xattrs);
  for (const kind of ['access', 'default']) {
    const text = records.get(`SCHILY.acl.${kind}`);
    const xattr = `system.posix_acl_${kind}`;
    if (!text || xattrs.has(xattr)) continue;
    const acl = aclFromText(text);
    if (!acl) throw unsupported(entry.path, 'an ACL without numeric IDs', '--xattrs --no-acls');
    xattrs.set(xattr, acl);
  }
  return [...xattrs];
}

function relativePath(name: string): string {
  const names = name.split('/').filter((one) => one !== '' && one !== '.');
  checkLimit(ARCHIVE_LIMITS.depth, 'archive entry', names.length + 1);
  if (!name.startsWith('/') && !names.includes('..')) return names.join('/');
  throw new SwarmError(
    'SWM_INVALID_ARGUMENT',
    `archive path ${quoted(name)} is outside the volume`,
    {
      hint: 'Create the archive with relative paths: tar -C DIR -cf FILE .',
    },
  );
}

async function extract(tree: TreeWriter, { chunks, entry, records }: TarMember): Promise<void> {
  // GNU tar stores a file that was listed twice as a link to itself.
  if (entry.type === 'link' && entry.target === entry.path) return;
  const file = await tree.create(entry);
  try {
    const write = records.get('comment') === EXPANDED_COMMENT ? writeSparse : writeAll;
    for await (const [chunk, offset] of chunks) write(file.fd, chunk, offset);
    if (entry.type === 'file') ftruncateSync(file.fd, entry.size);
    if (entry.type !== 'link') applyEntry(file, entry);
  } finally {
    file.close();
  }
}

function explained(path: string, error: unknown): unknown {
  if (isSwarmError(error)) return error;
  const code = errorCode(error);
  const reasons: Readonly<Record<string, string>> = {
    ENOTDIR: 'its path leads through a symlink or a file',
    ENOENT: 'its link target is not in the archive',
    ENOSPC: 'not enough disk space',
  };
  const message = `cannot restore ${quoted(path)}: ${reasons[code] ?? errorMessage(error)}`;
  return code === 'ENOSPC'
    ? new SwarmError('SWM_RESOURCE_EXHAUSTED', message, { hint: FREE_VOLUME_SPACE })
    : new SwarmError('SWM_INVALID_ARGUMENT', message);
}

function labelsOf(comment: string): Record<string, string> {
  if (!comment.startsWith(LABELS_COMMENT)) return {};
  try {
    const json = decodeUtf8(comment.slice(LABELS_COMMENT.length));
    const labels = mapOf(string)(JSON.parse(json), 'labels');
    checkConfigSize('volume', { Labels: labels });
    return labels;
  } catch (error) {
    throw notTar(`invalid labels: ${errorMessage(error)}`);
  }
}
