/** Finds a project's files, directory and variables from the options and the `COMPOSE_` variables. */
import { delimiter, dirname, join, resolve } from 'node:path';
import { booleanOf } from '../../../common/base/boolean.ts';
import { IS_WINDOWS } from '../../base/platform/paths.ts';
import { ComposeError } from '../compose-error.ts';
import { findDefaultFiles } from './default-files.ts';
import { type Session, STDIN } from './session.ts';
import { Variables } from './variables.ts';

export interface DiscoveryOptions {
  /** Merged in order; `-` is standard input. */
  readonly files?: readonly string[];
  /** Read instead of `.env`. */
  readonly envFiles?: readonly string[];
  /** Defaults to the directory of the first file. */
  readonly directory?: string;
  /** Finding no file is no error. */
  readonly isOptional?: boolean;
}

export interface Discovery {
  readonly files: string[];
  readonly directory: string;
  readonly environment: Map<string, string>;
}

export function discover(options: DiscoveryOptions, session: Session): Discovery {
  const { cwd, env, isFile } = session.host;
  // Windows shells do not export PWD, and `$PWD/data` would name /data on the nodes.
  const environment = new Variables(IS_WINDOWS ? [['PWD', cwd]] : []);
  for (const [name, value] of Object.entries(env)) {
    if (value !== undefined) environment.set(name, value);
  }
  const absolute = (path: string) => (path === STDIN ? path : resolve(cwd, path));
  const directoryOf = (files: readonly string[]) => {
    const first = files.find((file) => file !== STDIN);
    return resolve(cwd, options.directory ?? (first ? dirname(first) : ''));
  };
  const addEnvFiles = (paths: readonly string[]) => {
    const files = paths.map((path) => ({ path: resolve(cwd, path) }));
    for (const [name, value] of session.readEnvFiles(files, (key) => environment.get(key))) {
      if (!environment.has(name)) environment.set(name, value);
    }
  };
  const envFiles = options.envFiles?.length ? options.envFiles : splitList(env.COMPOSE_ENV_FILES);
  const usesDotEnv = envFiles.length === 0 && !booleanOf(env.COMPOSE_DISABLE_ENV_FILE ?? '');
  const addDotEnv = (directory: string) => {
    if (usesDotEnv && isFile(join(directory, '.env'))) addEnvFiles([join(directory, '.env')]);
  };

  let files = (options.files ?? []).map(absolute);
  const start = directoryOf(files);
  addEnvFiles(envFiles);
  addDotEnv(start);
  if (files.length === 0) {
    const separator = environment.get('COMPOSE_PATH_SEPARATOR') || delimiter;
    files = splitList(environment.get('COMPOSE_FILE'), separator).map(absolute);
  }
  if (files.length === 0)
    files = findDefaultFiles(start, isFile, (text) => session.warn(undefined, text));
  if (files.length === 0 && !options.isOptional) {
    const where = `in ${start} or its parent directories`;
    throw new ComposeError(undefined, `no compose.yaml ${where}; name a file with -f`);
  }
  // The first `.env` may have named files elsewhere, whose own `.env` counts too.
  const directory = directoryOf(files);
  if (directory !== start) addDotEnv(directory);
  return { files, directory, environment };
}

export function splitList(text: string | undefined, separator = ','): string[] {
  const items = (text ?? '').split(separator).map((item) => item.trim());
  return items.filter((item) => item !== '');
}
