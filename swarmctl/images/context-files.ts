// Which files of a directory belong to a build context.
import { existsSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { errorMessage } from '../../common/base/errors.ts';
import { Dockerignore } from '../../common/docker/dockerfile/dockerignore.ts';
import { LINE_COMMENTS, readTextFile } from '../../common/formats/text-file.ts';
import { BUILD_LIMITS } from '../../common/limits/image.ts';
import { CliError } from '../base/cli-error.ts';
import type { PackOptions } from '../base/pack-tree.ts';
import { IS_WINDOWS, isOutside, relativePosix, toPosix } from '../base/platform/paths.ts';

export interface ContextOptions {
  /** A path in the context, the text of a Dockerfile that is not part of it, or false for an additional context. */
  readonly dockerfile: string | { readonly text: string } | false | undefined;
  /** Default: the context's `.dockerignore`. */
  readonly ignoreFile?: string | undefined;
  /** Left out, whatever the rules say. */
  readonly secretFiles: readonly string[];
}

interface Selection {
  readonly dockerfile: string | undefined;
  readonly omits: NonNullable<PackOptions['omits']>;
  /** Files to append: their text by name. */
  readonly extra: Readonly<Record<string, string>>;
  /** Files that an archive has for the builder, and that the steps must not see. */
  readonly hidden: readonly string[];
}

const IGNORE_FILE = '.dockerignore';
const ADDED_DOCKERFILE = '.dockerfile.swarmctl';

/** Undefined if `file` is outside `directory`. */
export function pathInContext(directory: string, file: string): string | undefined {
  const path = relativePosix(directory, file);
  return isOutside(path) ? undefined : path;
}

/** Docker also accepts the default name in lower case. */
export function dockerfileNames(path = 'Dockerfile'): string[] {
  return path === 'Dockerfile' ? [path, 'dockerfile'] : [path];
}

/** The Dockerfile's path in the archive; undefined for the default. */
export function archivedDockerfile({ dockerfile }: ContextOptions): string | undefined {
  return typeof dockerfile === 'object' ? ADDED_DOCKERFILE : dockerfile || undefined;
}

export function selectFiles(directory: string, options: ContextOptions): Selection {
  const { dockerfile, ignoreFile = join(directory, IGNORE_FILE), secretFiles } = options;
  const { rules, text } = readIgnoreFile(ignoreFile);
  const extra: Record<string, string> = {};
  const needed: string[] = [];
  const hidden: string[] = [];
  if (typeof dockerfile === 'object') {
    hidden.push(ADDED_DOCKERFILE, IGNORE_FILE);
    extra[ADDED_DOCKERFILE] = dockerfile.text;
    // Listing both files as ignored makes the node remove them before the first step.
    extra[IGNORE_FILE] = [text, ...hidden, ''].join('\n');
  } else if (dockerfile !== false) {
    needed.push(IGNORE_FILE, ...dockerfileNames(dockerfile));
    hidden.push(...needed.filter((path) => rules.ignores(path)));
    // The node parses this file too, and would take Windows separators for escapes.
    const own = IS_WINDOWS && readIgnoreFile(join(directory, IGNORE_FILE)).text;
    if (own) extra[IGNORE_FILE] = own;
  }
  const secrets = secretFiles.map((file) => pathInContext(realPath(directory), realPath(file)));
  const omitted = new Set([...Object.keys(extra), ...secrets]);
  const ignored = ignoredBy(rules, needed);
  const omits = (path: string) => (omitted.has(path) ? 'whole' : ignored(path));
  return { dockerfile: archivedDockerfile(options), extra, hidden, omits };
}

/** The native call also corrects the case of a name. A pipe has no real path. */
function realPath(path: string): string {
  try {
    return realpathSync.native(path);
  } catch {
    return path;
  }
}

/** Applies the rules, except to the files that the build itself needs. */
function ignoredBy(
  rules: Dockerignore,
  needed: readonly string[],
): NonNullable<PackOptions['omits']> {
  return (path) => {
    if (needed.includes(path) || !rules.ignores(path)) return undefined;
    const hasNeeded = needed.some((one) => one.startsWith(`${path}/`));
    return hasNeeded || rules.mayKeepBelow(path) ? 'itself' : 'whole';
  };
}

function readIgnoreFile(path: string): { rules: Dockerignore; text: string } {
  try {
    const text = existsSync(path) ? readTextFile(path, BUILD_LIMITS.dockerfile, LINE_COMMENTS) : '';
    // On Windows a backslash is a separator, as for Docker, and not an escape.
    return { rules: new Dockerignore(toPosix(text)), text: toPosix(text) };
  } catch (error) {
    throw new CliError(`cannot read ${path}: ${errorMessage(error)}`);
  }
}
