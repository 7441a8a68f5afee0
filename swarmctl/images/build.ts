import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { Dockerignore } from '../../common/dockerfile/dockerignore.ts';
import { errorMessage } from '../../common/errors.ts';
import { BUILD_LIMITS } from '../../common/limits/image.ts';
import { LINE_COMMENTS, readTextFile } from '../../common/text-file.ts';
import { CliError } from '../cli-error.ts';
import type { Query } from '../client.ts';
import type { Context } from '../context.ts';
import { type PackOptions, packTree } from '../copy/pack-tree.ts';
import { type ProgressTarget, showProgress } from '../output/json-progress.ts';
import { IS_WINDOWS, isOutside, relativePosix, toPosix } from '../platform/paths.ts';
import { registryConfig } from './registry-auth.ts';

export interface BuildContext {
  /** Its path in `tar`; undefined for the default. */
  readonly dockerfile: string | undefined;
  readonly tar: Readable;
}

export interface ContextOptions {
  /** A path in the context, or the text of a Dockerfile that is not part of it. */
  readonly dockerfile: string | { readonly text: string } | undefined;
  /** Default: the context's `.dockerignore`. */
  readonly ignoreFile?: string | undefined;
  readonly mtime?: Date | undefined;
}

const IGNORE_FILE = '.dockerignore';
const ADDED_DOCKERFILE = '.dockerfile.swarmctl';

/** Builds on the node. Without `progress`, only errors are reported. Resolves with the image ID. */
export async function sendBuild(
  context: Context,
  { dockerfile, tar }: BuildContext,
  query: Query,
  progress: ProgressTarget | undefined,
): Promise<string | undefined> {
  const headers = { 'X-Registry-Config': await registryConfig(context) };
  const answer = await context.api.upload('POST', '/build', tar, { ...query, dockerfile }, headers);
  let id: string | undefined;
  await showProgress(answer, progress, ({ aux, stream }) => {
    if (aux && 'ID' in aux) id = String(aux.ID);
    // A quiet build sends the ID as its only output.
    else if (query['q'] && stream) id = stream.trim();
  });
  return id;
}

/** Undefined if `file` is outside `directory`. */
export function pathInContext(directory: string, file: string): string | undefined {
  const path = relativePosix(directory, file);
  return isOutside(path) ? undefined : path;
}

export function packContext(directory: string, options: ContextOptions): BuildContext {
  const { dockerfile, ignoreFile = join(directory, IGNORE_FILE), mtime } = options;
  const { rules, text } = readIgnoreFile(ignoreFile);
  const common = { name: '.', followLink: true, keepOwner: false, mtime };
  if (typeof dockerfile !== 'object') {
    const names = dockerfile ? [dockerfile] : ['Dockerfile', 'dockerfile'];
    const ignored = ignoredBy(rules, [IGNORE_FILE, ...names]);
    // The node parses this file too, and would take Windows separators for escapes.
    const own = IS_WINDOWS ? readIgnoreFile(join(directory, IGNORE_FILE)).text : '';
    const extra: Record<string, string> = own ? { [IGNORE_FILE]: own } : {};
    const omits = (path: string) => (own && path === IGNORE_FILE ? 'whole' : ignored(path));
    return { dockerfile, tar: packTree(directory, { ...common, omits, extra }) };
  }
  // Listing both files as ignored makes the node remove them before the first step.
  const extra = {
    [ADDED_DOCKERFILE]: dockerfile.text,
    [IGNORE_FILE]: [text, ADDED_DOCKERFILE, IGNORE_FILE, ''].join('\n'),
  };
  const ignored = ignoredBy(rules, []);
  const omits = (path: string) => (path === IGNORE_FILE ? 'whole' : ignored(path));
  return { dockerfile: ADDED_DOCKERFILE, tar: packTree(directory, { ...common, omits, extra }) };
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
