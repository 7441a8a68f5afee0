import { createHash } from 'node:crypto';
import { readdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { errorMessage } from '../../common/base/errors.ts';
import { ignoreMissing } from '../../common/base/system-errors.ts';
import type { TlsIdentity } from '../../common/net/tls-files.ts';
import { writeFileAtomic } from '../../common/system/storage/atomic-file.ts';
import { CliError } from '../base/cli-error.ts';
import type { Caller } from '../output/context.ts';
import { dockerConfigDirectory, readJsonFile, updateDockerConfig } from './docker-config.ts';
import { DEFAULT_CONTEXT, overridingVariable } from './selection.ts';

const NAME = /^[a-zA-Z0-9][a-zA-Z0-9_.+-]{1,254}$/;
export const PEM_FILES = ['ca', 'cert', 'key'] as const;

/** The `meta.json` of a Docker context. `docker` preserves unknown fields of `Metadata`. */
export interface StoredContext {
  readonly Name: string;
  readonly Metadata?: { readonly Description?: string; readonly [field: string]: unknown };
  readonly Endpoints?: {
    readonly docker?: { readonly Host?: string; readonly SkipTLSVerify?: boolean };
  };
}

export function newContext(
  name: string,
  host: string,
  metadata: StoredContext['Metadata'] = {},
): StoredContext {
  const docker = { Host: host, SkipTLSVerify: false };
  return { Name: name, Metadata: metadata, Endpoints: { docker } };
}

export function contextHost(context: StoredContext): string | undefined {
  const host = context.Endpoints?.docker?.Host;
  return typeof host === 'string' && host ? host : undefined;
}

/** The metadata file and the certificate directory. */
export function contextPaths(env: NodeJS.ProcessEnv, name: string): { meta: string; tls: string } {
  const id = createHash('sha256').update(name).digest('hex');
  const store = storeDirectory(env);
  return { meta: join(store, 'meta', id, 'meta.json'), tls: join(store, 'tls', id, 'docker') };
}

export function checkContextName(name: string): void {
  if (NAME.test(name) && name !== DEFAULT_CONTEXT) return;
  throw new CliError(
    `"${name}" is not a valid name for a Docker context: use 2 to 255 letters, digits and _.+-, other than "default"`,
  );
}

/** Throws CliError for a damaged file. */
export function readContext(env: NodeJS.ProcessEnv, name: string): StoredContext | undefined {
  return readJsonFile<StoredContext>(contextPaths(env, name).meta);
}

export function requireContext(env: NodeJS.ProcessEnv, name: string): StoredContext {
  const context = readContext(env, name);
  if (!context) throw noSuchContext(name);
  return context;
}

export function noSuchContext(name: string): CliError {
  return new CliError(`context "${name}" does not exist: see "swarmctl context ls"`);
}

/** Sorted by name. A damaged context is skipped with a warning. */
export async function listContexts({ env, err }: Caller): Promise<StoredContext[]> {
  const directory = join(storeDirectory(env), 'meta');
  const ids = (await readdir(directory).catch(ignoreMissing)) ?? [];
  const contexts: StoredContext[] = [];
  for (const id of ids) {
    try {
      const context = readJsonFile<StoredContext>(join(directory, id, 'meta.json'));
      if (typeof context?.Name === 'string') contexts.push(context);
    } catch (error) {
      err.write(`WARNING: ignoring a context: ${errorMessage(error)}\n`);
    }
  }
  return contexts.sort((a, b) => (a.Name < b.Name ? -1 : 1));
}

/** Creates or replaces a context. Certificates that `tls` lacks stay as they are. */
export async function writeContext(
  env: NodeJS.ProcessEnv,
  context: StoredContext,
  tls: Partial<TlsIdentity> = {},
): Promise<void> {
  checkContextName(context.Name);
  const paths = contextPaths(env, context.Name);
  for (const file of PEM_FILES) {
    if (tls[file]) await writeFileAtomic(join(paths.tls, `${file}.pem`), tls[file]);
  }
  await writeFileAtomic(paths.meta, JSON.stringify(context));
}

export async function removeContext(env: NodeJS.ProcessEnv, name: string): Promise<void> {
  const { meta, tls } = contextPaths(env, name);
  // The key goes first, so that an interruption leaves none behind unlisted.
  for (const path of [tls, meta]) await rm(dirname(path), { recursive: true, force: true });
}

/** Sets the current context, for `docker` too. Warns if the environment overrides it. */
export async function useContext({ env, err }: Caller, name: string): Promise<void> {
  await updateDockerConfig(env, { currentContext: name === DEFAULT_CONTEXT ? undefined : name });
  const variable = overridingVariable(env);
  if (variable && env[variable] !== name) {
    err.write(`WARNING: ${variable} overrides the current context: unset it to use "${name}"\n`);
  }
}

function storeDirectory(env: NodeJS.ProcessEnv): string {
  return join(dockerConfigDirectory(env), 'contexts');
}
