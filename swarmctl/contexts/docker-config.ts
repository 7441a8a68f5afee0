import { existsSync, realpathSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { errorMessage } from '../../common/base/errors.ts';
import { readTextFile } from '../../common/formats/text-file.ts';
import { CONFIG_FILE_LIMITS } from '../../common/limits/config-file.ts';
import { CliError } from '../base/cli-error.ts';
import { parseJsonObject } from '../options/json.ts';
import type { Caller } from '../output/context.ts';

/** Where the `docker` command keeps its logins, contexts and certificates. */
export function dockerConfigDirectory(env: NodeJS.ProcessEnv): string {
  return env['DOCKER_CONFIG'] || join(homedir(), '.docker');
}

/** Docker's `config.json`. Like `docker`, warns about a broken one and goes on without it. */
export function readDockerConfig<T>(caller: Caller): Partial<T> {
  try {
    return readJsonFile<T>(join(dockerConfigDirectory(caller.env), 'config.json')) ?? {};
  } catch (error) {
    caller.err.write(`WARNING: ignoring Docker's configuration: ${errorMessage(error)}\n`);
    return {};
  }
}

/** Sets or removes fields of `config.json`. Keeps its other settings, and a symlink to it. */
export async function updateDockerConfig(env: NodeJS.ProcessEnv, fields: object): Promise<void> {
  const path = join(dockerConfigDirectory(env), 'config.json');
  const json = JSON.stringify({ ...readJsonFile<object>(path), ...fields }, null, '\t');
  // Loaded on demand: every command reads this file, and few write it.
  const { writeFileAtomic } = await import('../../common/system/storage/atomic-file.ts');
  try {
    await writeFileAtomic(existsSync(path) ? realpathSync(path) : path, `${json}\n`);
  } catch (error) {
    throw new CliError(`cannot write ${path}: ${errorMessage(error)}`);
  }
}

/** The object in a JSON file; undefined when the file is missing or empty. Throws CliError. */
export function readJsonFile<T>(path: string): T | undefined {
  let json: string;
  try {
    json = readTextFile(path, CONFIG_FILE_LIMITS.clientFile);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return undefined;
    throw new CliError(`cannot read ${path}: ${message}`);
  }
  return json.trim() === '' ? undefined : parseJsonObject<T>(json, path);
}
