/** Compares a project's files with those that a migration copied. */

import { basename, join, resolve } from 'node:path';
import { BIND_COPY_LIMITS } from '../../../../common/limits/bind-copies.ts';
import { filesDigest } from '../../../../common/stacks/migration-record.ts';
import { diskFiles, type FileAccess } from '../../../base/disk-files.ts';
import { relativePosix } from '../../../base/platform/paths.ts';

/** The `filesDigest` of `readTree` on disk. */
export function localDigest(path: string, skipped: readonly string[]): string | undefined {
  const tree = readTree(diskFiles, path, skipped);
  return tree && filesDigest(tree);
}

/**
 * The regular files of `root`, without the `skipped` paths, which are absolute or relative to it.
 * Undefined if it is missing, unreadable or beyond the limits of a deploy's copies.
 */
export function readTree(
  files: FileAccess,
  root: string,
  skipped: readonly string[],
): Map<string, Buffer> | undefined {
  try {
    return readWithinLimits(
      files,
      root,
      skipped.map((path) => resolve(root, path)),
    );
  } catch (error) {
    if ((error as NodeJS.ErrnoException).syscall) return undefined;
    throw error;
  }
}

function readWithinLimits(
  files: FileAccess,
  root: string,
  skipped: readonly string[],
): Map<string, Buffer> | undefined {
  const top = files.stat(root);
  if (!top || top.kind === 'other') return undefined;
  const tree = new Map<string, Buffer>();
  const queue = [root];
  let bytes = 0;
  for (const path of queue) {
    const [info, name] = [files.stat(path), relativePosix(root, path)];
    // A symlink has another real path.
    if (info?.realPath !== join(top.realPath, name)) continue;
    if (info.kind === 'file') {
      bytes += info.size;
      if (bytes > BIND_COPY_LIMITS.bytes.max) return undefined;
      tree.set(name || basename(root), files.read(path, info.size));
    } else if (info.kind === 'directory') {
      const children = files
        .list(path)
        .filter((child) => child !== '.git')
        .map((child) => join(path, child))
        .filter((child) => !skipped.includes(child));
      if (queue.length - 1 + children.length > BIND_COPY_LIMITS.entries.max) return undefined;
      queue.push(...children);
    }
  }
  return tree;
}
