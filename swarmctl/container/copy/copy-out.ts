import { stat } from 'node:fs/promises';
import { dirname, join, posix } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { errorCode } from '../../../common/base/system-errors.ts';
import { CliError } from '../../base/cli-error.ts';
import { isWindowsName } from '../../base/platform/files.ts';
import { IS_WINDOWS } from '../../base/platform/paths.ts';
import type { Context } from '../../output/context.ts';
import { containerPath } from '../paths.ts';
import { meansContent, meansDirectory } from './address.ts';
import { followLink, isDirectory, type PathStat, statOf } from './container-path.ts';
import { unpackTree } from './unpack-tree.ts';

export interface CopyOptions {
  readonly archive?: boolean;
  readonly followLink?: boolean;
  /** Files that are copied in get the container's user, if it has one. */
  readonly asUser?: boolean | undefined;
}

/** From a container to this machine, or as a tar to standard output. Returns the bytes of files. */
export async function copyOut(
  context: Context,
  from: { readonly container: string; readonly path: string },
  to: string,
  options: CopyOptions,
): Promise<number> {
  const path = options.followLink
    ? (await followLink(context, from.container, from.path)).path
    : from.path;
  if (to === '-' && context.isTerminal) {
    throw new CliError('refusing to write an archive to a terminal: redirect it');
  }
  const url = containerPath(from.container, 'archive');
  const answer = await context.api.stream('GET', url, { query: { path } });
  if (to === '-') {
    await pipeline(answer, context.out.raw, { end: false });
    return 0;
  }
  // A link that was followed keeps the name it was asked for by.
  const name = posix.basename(from.path);
  const { target, within } = await resolveDestination(statOf(answer), { ...from, name }, to).catch(
    (error: unknown) => {
      answer.destroy();
      throw error;
    },
  );
  return unpackTree(answer, target, { keepOwner: options.archive ?? false, within });
}

/** Where the thing itself goes: into a directory that exists, else under the name that is given. */
async function resolveDestination(
  source: PathStat,
  from: { readonly path: string; readonly name: string },
  to: string,
): Promise<{ target: string; within: string }> {
  const there = await stat(to).catch((error: Error) => {
    if (errorCode(error) === 'EACCES') throw new CliError(`cannot write ${to}: ${error.message}`);
  });
  if (there?.isDirectory()) {
    const whole = !meansContent(from.path) && from.name !== '';
    if (whole && IS_WINDOWS && !isWindowsName(from.name)) {
      throw new CliError(`Windows does not allow the name ${from.name}: give the copy another one`);
    }
    return { target: whole ? join(to, from.name) : to, within: to };
  }
  if (there && isDirectory(source)) {
    throw new CliError(`cannot copy a directory over the file ${to}`);
  }
  const parent = dirname(to);
  const place = { target: to, within: parent };
  if (there) return place;
  if (!isDirectory(source) && meansDirectory(to)) {
    throw new CliError(`the destination directory ${to} does not exist`);
  }
  if ((await stat(parent).catch(() => undefined))?.isDirectory()) return place;
  throw new CliError(`invalid output path: directory ${parent} does not exist`);
}
