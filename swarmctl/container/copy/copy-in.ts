import type { Stats } from 'node:fs';
import { lstat, stat } from 'node:fs/promises';
import { basename, posix, resolve } from 'node:path';
import type { Readable } from 'node:stream';
import { CliError } from '../../base/cli-error.ts';
import { packTree } from '../../base/pack-tree.ts';
import type { Context } from '../../output/context.ts';
import { containerPath } from '../paths.ts';
import { meansContent, meansDirectory } from './address.ts';
import { followLink, isDirectory, type PathStat } from './container-path.ts';
import type { CopyOptions } from './copy-out.ts';

/** From this machine, or a tar from standard input, to a container. */
export async function copyIn(
  context: Context,
  from: string,
  to: { readonly container: string; readonly path: string },
  options: CopyOptions,
): Promise<void> {
  const { path, stat: existing } = await followLink(context, to.container, absolute(to.path));
  const put = async (directory: string, body: Readable): Promise<void> => {
    const copyUIDGID = options.archive || options.asUser ? 'true' : undefined;
    const query = { path: directory, noOverwriteDirNonDir: true, copyUIDGID };
    const url = containerPath(to.container, 'archive');
    (await context.api.upload('PUT', url, body, query)).resume();
  };
  if (from === '-') {
    if (existing && isDirectory(existing)) return put(path, context.input);
    throw new CliError(`destination "${to.container}:${to.path}" must be a directory`);
  }
  const follows = options.followLink || meansDirectory(from);
  const source = await statLocal(from, follows);
  const destination = resolveDestination(source, from, { path, existing, given: to.path });
  const tree = packTree(from, {
    name: destination.name,
    followLink: follows,
    keepOwner: options.archive ?? false,
  });
  await put(destination.directory, tree);
}

interface Destination {
  readonly directory: string;
  /** Of the thing itself in there; '.' is the directory. */
  readonly name: string;
}

function resolveDestination(
  source: Stats,
  from: string,
  to: { readonly path: string; readonly existing: PathStat | undefined; readonly given: string },
): Destination {
  if (to.existing && isDirectory(to.existing)) {
    return { directory: to.path, name: meansContent(from) ? '.' : basename(resolve(from)) };
  }
  if (to.existing && source.isDirectory()) {
    throw new CliError(`cannot copy a directory over the file ${to.given}`);
  }
  if (!source.isDirectory() && meansDirectory(to.given)) {
    throw new CliError(`the destination directory ${to.given} does not exist`);
  }
  return { directory: posix.dirname(to.path), name: posix.basename(to.path) };
}

async function statLocal(path: string, follow: boolean): Promise<Stats> {
  const stats = follow ? stat(path) : lstat(path);
  return stats.catch((error: NodeJS.ErrnoException) => {
    throw new CliError(
      error.code === 'ENOENT' ? `${path}: no such file or directory` : error.message,
    );
  });
}

/** Paths in containers start at the root. */
function absolute(path: string): string {
  return path.startsWith('/') ? path : `/${path}`;
}
