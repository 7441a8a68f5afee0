import { ftruncateSync } from 'node:fs';
import { checkConfigSize } from '../../../common/docker/config-size.ts';
import { errorMessage, isSwarmError, SwarmError } from '../../../common/errors.ts';
import { ARCHIVE_LIMITS } from '../../../common/limits/image.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { mapOf, string } from '../../../common/storage/shape.ts';
import { errorCode } from '../../../common/system-errors.ts';
import { setMtime } from '../../runtime/file-syscalls.ts';
import { unlessMissing } from '../../runtime/held-file.ts';
import { decompressed } from '../../runtime/image/compression.ts';
import { DIRECTORY_OVERHEAD } from '../archive/write.ts';
import { writeAll } from './blocks.ts';
import { applyEntry, bytesOf, quoted } from './entry.ts';
import { LABELS_COMMENT } from './tar-format.ts';
import { damaged, type TarMember, TarReader } from './tar-reader.ts';
import { TreeWriter } from './tree-writer.ts';

/** Unpacks a whole archive into the empty directory `dir`, and syncs it. Returns the archive's labels. */
export async function unpackVolume(
  dir: string,
  input: AsyncIterable<Buffer>,
): Promise<Record<string, string>> {
  const tar = new TarReader(await decompressed(input));
  const tree = new TreeWriter(dir);
  try {
    // Directory mtimes are set last, because creating children changes them.
    const mtimes = new Map<string, string>();
    let tracked = 0;
    let isEmpty = true;
    for await (const member of tar.members()) {
      const { mtime, path, type } = member.entry;
      isEmpty = false;
      await extract(tree, tar, member).catch((error: unknown) => {
        throw explained(path, error);
      });
      mtimes.delete(path);
      if (type !== 'directory') continue;
      tracked += path.length + DIRECTORY_OVERHEAD;
      checkLimit(ARCHIVE_LIMITS.directories, 'archive', tracked);
      mtimes.set(path, mtime);
    }
    if (isEmpty) throw damaged('it has no entries');
    for (const [path, mtime] of mtimes) {
      const directory = unlessMissing(() => tree.hold(path));
      if (directory) setMtime(directory.path, BigInt(mtime));
      directory?.close();
    }
    tree.sync();
    return labelsOf(tar.globals.get('comment') ?? '');
  } catch (error) {
    throw isBadGzip(error) ? damaged(errorMessage(error)) : error;
  } finally {
    tree.close();
  }
}

async function extract(
  tree: TreeWriter,
  tar: TarReader,
  { entry, extents }: TarMember,
): Promise<void> {
  // GNU tar stores a file that was listed twice as a link to itself.
  if (entry.type === 'link' && entry.target === entry.path) return;
  const file = await tree.create(entry);
  try {
    for (const { offset, length } of extents) {
      for (let done = 0; done < length; ) {
        const part = await tar.data.take(length - done);
        writeAll(file.fd, part, offset + done);
        done += part.length;
      }
    }
    if (entry.type === 'file') ftruncateSync(file.fd, entry.size);
    if (entry.type !== 'link') applyEntry(file, entry);
  } finally {
    file.close();
  }
}

function explained(path: string, error: unknown): unknown {
  if (isSwarmError(error) || isBadGzip(error)) return error;
  const code = errorCode(error);
  const reasons: Readonly<Record<string, string>> = {
    ENOTDIR: 'its path leads through a symlink or a file',
    ENOENT: 'its link target is not in the archive',
    ENOSPC: 'not enough disk space',
  };
  const message = `cannot restore ${quoted(path)}: ${reasons[code] ?? errorMessage(error)}`;
  return new SwarmError(
    code === 'ENOSPC' ? 'SWM_RESOURCE_EXHAUSTED' : 'SWM_INVALID_ARGUMENT',
    message,
  );
}

function labelsOf(comment: string): Record<string, string> {
  if (!comment.startsWith(LABELS_COMMENT)) return {};
  try {
    const json = bytesOf(comment.slice(LABELS_COMMENT.length)).toString();
    const labels = mapOf(string)(JSON.parse(json), 'labels');
    checkConfigSize('volume', { Labels: labels });
    return labels;
  } catch (error) {
    throw damaged(`invalid labels: ${errorMessage(error)}`);
  }
}

const isBadGzip = (error: unknown): boolean => errorCode(error).startsWith('Z_');
