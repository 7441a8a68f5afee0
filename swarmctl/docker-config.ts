import { homedir } from 'node:os';
import { join } from 'node:path';
import { CONFIG_FILE_LIMITS } from '../common/limits/config-file.ts';
import { readTextFile } from '../common/text-file.ts';
import { CliError } from './cli-error.ts';

/** Where the `docker` command keeps its logins, contexts and certificates. */
export function dockerConfigDirectory(env: NodeJS.ProcessEnv): string {
  return env['DOCKER_CONFIG'] || join(homedir(), '.docker');
}

/** The object in a JSON file; undefined when there is no such file. Throws CliError. */
export function readJsonFile<T>(path: string): T | undefined {
  let json: string;
  try {
    json = readTextFile(path, CONFIG_FILE_LIMITS.clientFile);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return undefined;
    throw new CliError(`cannot read ${path}: ${message}`);
  }
  try {
    return JSON.parse(json) as T;
  } catch (error) {
    throw new CliError(`${path} is not valid JSON: ${(error as Error).message}`);
  }
}
