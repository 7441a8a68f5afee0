/** Reads the files of a relative bind mount, which travel to the nodes as configs and secrets. */

import { basename, dirname, join, posix } from 'node:path';
import { SwarmError } from '../../../common/base/errors.ts';
import { BIND_COPY_LIMITS } from '../../../common/limits/bind-copies.ts';
import { type Limit, limitExceeded } from '../../../common/limits/limit.ts';
import type { FileInfo } from '../../base/disk-files.ts';
import { isOutside, isWithin, relativePosix } from '../../base/platform/paths.ts';
import { warnOfCrlfScript } from './crlf-scripts.ts';
import { DATA_LIMITS, type FileMount, payload } from './files.ts';
import type { Report } from './report.ts';
import { type StackScope, stackLabels } from './scope.ts';
import { nameForPath } from './values.ts';

export const PLACEHOLDER = /^\.(gitkeep|gitignore|keep|DS_Store)$/;

export interface LocalFile {
  readonly path: string;
  readonly info: FileInfo;
}

/** The files at `path` cannot travel with a deploy. */
export class UncopyableError extends SwarmError {
  readonly path: string;

  constructor(path: string, message: string) {
    super('SWM_INVALID_ARGUMENT', message);
    this.path = path;
  }
}

/** A path as it is written in the project: `./data`. */
export function shownPath({ loaded }: StackScope, path: string): string {
  const local = relativePosix(loaded.directory, path);
  return isOutside(local) ? local : `./${local}`;
}

/** The name of the volume, config or secret that stands for a path. */
export function objectName({ loaded, project }: StackScope, path: string): string {
  return nameForPath(project.name, relativePosix(loaded.directory, path));
}

/** A file that only keeps its directory in version control. */
export function isPlaceholder({ path, info }: LocalFile): boolean {
  return info.kind === 'file' && PLACEHOLDER.test(basename(path));
}

/** The paths below `source` that a container's deeper mounts hide, as is usual for node_modules. */
export function hiddenPaths(source: string, target: string, targets: readonly string[]): string[] {
  return targets
    .filter((other) => isWithin(other, target))
    .map((other) => join(source, posix.relative(target, other)))
    .filter((path) => path !== source);
}

/** `root` and all below it. Throws as soon as a limit is exceeded, which also ends a loop of symlinks. */
export function walk(
  stack: StackScope,
  root: LocalFile,
  includes: (path: string) => boolean,
  report: Report,
): LocalFile[] {
  const shown = shownPath(stack, root.path);
  const check = (limit: Limit, field: string, value: number) => {
    if (value > limit.max)
      throw new UncopyableError(root.path, limitExceeded(limit, field, value).message);
  };
  const queue = [root];
  let bytes = 0;
  for (const { path, info } of queue) {
    if (info.kind === 'file') {
      bytes += info.size;
      const limit = {
        ...DATA_LIMITS[kindOf(info)],
        subject: 'size of a file in a relative bind mount',
      };
      check(limit, relativePosix(dirname(root.path), path), info.size);
      check(BIND_COPY_LIMITS.bytes, shown, bytes);
      if (info.mode & 0o111) warnOfCrlfScript(stack, path, report);
      continue;
    }
    const names = stack.files
      .list(path)
      .filter((name) => name !== '.git' && includes(join(path, name)));
    check(BIND_COPY_LIMITS.entries, shown, queue.length - 1 + names.length);
    for (const child of names.sort().map((name) => join(path, name))) {
      const found = stack.files.stat(child);
      // A link that leaves the directory would send out a file that the mount does not expose.
      if (found && found.kind !== 'other' && isWithin(found.realPath, root.info.realPath)) {
        queue.push({ path: child, info: found });
      } else {
        report.warn(
          `${relativePosix(root.path, child)} is not copied: it is not a regular file within ${shown}`,
        );
      }
    }
  }
  return queue;
}

/** Whether a `walk` of `root` reaches `path`, or would if it existed. */
export function isPartOf({ files }: StackScope, path: string, root: string): boolean {
  if (!isWithin(path, root) || relativePosix(root, path).split('/').includes('.git')) return false;
  const [inner, outer] = [files.stat(path), files.stat(root)];
  return !inner || !outer || isWithin(inner.realPath, outer.realPath);
}

/** Adds a file's content to the stack. */
export function addContent(stack: StackScope, { path, info }: LocalFile): Omit<FileMount, 'file'> {
  const kind = kindOf(info);
  const name = objectName(stack, path);
  if (!stack[kind].has(name)) {
    const data = stack.files.read(path, DATA_LIMITS[kind].max);
    stack[kind].set(name, { Name: name, Labels: stackLabels(stack), ...payload(data) });
  }
  return { kind, name };
}

/** The API returns a config's data, so private files are secrets. Secrets cannot be executed. */
function kindOf({ mode }: FileInfo): FileMount['kind'] {
  return mode & 0o115 ? 'configs' : 'secrets';
}
