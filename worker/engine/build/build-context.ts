import { mkdir, rm } from 'node:fs/promises';
import { posix } from 'node:path';
import { invalid, isSwarmError, SwarmError } from '../../../common/base/errors.ts';
import { ignoringErrors } from '../../../common/base/system-errors.ts';
import { Dockerignore } from '../../../common/docker/dockerfile/dockerignore.ts';
import { withinPatternLimit } from '../../../common/docker/user-pattern.ts';
import { decodeText, LINE_COMMENTS } from '../../../common/formats/text-file.ts';
import { BUILD_LIMITS } from '../../../common/limits/image.ts';
import { unlessMissing, using } from '../../runtime/system/held-file.ts';
import { RootedFs } from '../../runtime/system/rooted-fs.ts';
import { writeTree } from '../files/write-archive.ts';

const IGNORE_FILE = '.dockerignore';

/**
 * Unpacks a build context into `dir`, and resolves with the text of the Dockerfile at `path`. Symlinks
 * are resolved inside the context, so no file of the host is read.
 */
export async function unpackContext(
  tar: AsyncIterable<Buffer>,
  dir: string,
  path: string,
): Promise<string> {
  await mkdir(dir, { mode: 0o700 });
  const root = RootedFs.at(dir);
  try {
    await writeTree(root, '/', tar, { noOverwriteDirNonDir: false });
    // Docker also accepts the default name in lower case.
    for (const name of path === 'Dockerfile' ? [path, 'dockerfile'] : [path]) {
      if (!isFile(root, name)) continue;
      const dockerfile = await read(root, name, (text) => text);
      if (dockerfile === '') {
        throw invalid(`the Dockerfile (${name}) cannot be empty`);
      }
      await removeIgnored(root, [IGNORE_FILE, name]);
      return dockerfile;
    }
    throw invalid(`Dockerfile "${path}" is missing from the build context`);
  } finally {
    root.close();
  }
}

function isFile(root: RootedFs, path: string): boolean {
  const file = ignoringErrors(['ENAMETOOLONG'], () => unlessMissing(() => root.follow(path)));
  return file ? using(file, () => file.stats().isFile()) : false;
}

/** Clients send these files even if `.dockerignore` lists them; the steps must not see them then. */
async function removeIgnored(root: RootedFs, paths: readonly string[]): Promise<void> {
  const rules = await read(root, IGNORE_FILE, (text) => new Dockerignore(text));
  const inside = paths.map((one) => posix.join('/', one).slice(1));
  const ignored = withinPatternLimit(IGNORE_FILE, () => inside.filter((one) => rules.ignores(one)));
  for (const path of ignored) {
    const directory = root.directory(posix.dirname(path));
    try {
      await rm(directory.child(posix.basename(path)), { force: true });
    } finally {
      directory.close();
    }
  }
}

/** A missing file is empty. Adds the file's name to an error about one of its lines. */
async function read<T>(root: RootedFs, path: string, parse: (text: string) => T): Promise<T> {
  const bytes = await root.readBytes(path, BUILD_LIMITS.dockerfile.max);
  try {
    return parse(decodeText(bytes, LINE_COMMENTS));
  } catch (error) {
    if (!isSwarmError(error) || !error.message.startsWith('line ')) throw error;
    throw new SwarmError(error.code, `${path} ${error.message}`);
  }
}
