import { errorMessage } from '../../common/base/errors.ts';
import { LINE_COMMENTS, readTextFile } from '../../common/formats/text-file.ts';
import { CONFIG_FILE_LIMITS } from '../../common/limits/config-file.ts';
import { CliError } from '../base/cli-error.ts';
import type { Caller } from '../output/context.ts';
import { collect } from './parse.ts';

export const ENV = [
  '-e, --env <key=value>',
  'set an environment variable; KEY alone copies its value from the current environment',
  collect,
  [] as string[],
] as const;

/**
 * `--env-file` and `--env` as a container's environment, later ones over earlier ones. A name
 * without a value takes the caller's, if there is one.
 */
export function environment(
  files: readonly string[],
  entries: readonly string[],
  caller: Caller,
): string[] {
  const variables = new Map<string, string>();
  const fromFiles = files.flatMap((path) => readEntries(path, '--env-file', caller));
  for (const entry of [...fromFiles, ...entries]) {
    const name = entry.split('=', 1)[0] as string;
    if (name === '') throw new CliError('invalid environment variable: the name is missing', 125);
    const value = entry.includes('=') ? entry.slice(name.length + 1) : caller.env[name];
    if (value !== undefined) variables.set(name, `${name}=${value}`);
  }
  return [...variables.values()];
}

/** The `NAME[=VALUE]` lines of an env or label file. Any line may hold a secret, so none is ever quoted. */
export function readEntries(path: string, option: string, caller: Pick<Caller, 'err'>): string[] {
  let text: string;
  try {
    text = readTextFile(path, CONFIG_FILE_LIMITS.clientFile, LINE_COMMENTS);
  } catch (error) {
    throw new CliError(`cannot read ${option} ${path}: ${errorMessage(error)}`, 125);
  }
  return text.split('\n').flatMap((whole, index) => {
    const line = whole.includes('=') ? whole.trimStart() : whole.trim();
    if (line === '' || line.startsWith('#')) return [];
    const place = `${option} ${path}: line ${index + 1}`;
    const fault = faultOf(line);
    if (fault) throw new CliError(`invalid ${place} ${fault}`, 125);
    const surprise = surpriseIn(line);
    if (surprise) caller.err.write(`WARNING: ${place}: ${surprise}\n`);
    return [line];
  });
}

function faultOf(line: string): string | undefined {
  const name = line.split('=', 1)[0] as string;
  if (name === '') return 'has no name before "="';
  if (/^export\s/.test(name)) return 'starts with "export": remove it, as this is no shell script';
  if (name === line && !/^[\w./-]+$/.test(name)) {
    return 'has no "=": write NAME=VALUE, with each value on one line';
  }
  if (/\s/.test(name)) return 'has whitespace in the name: write NAME=VALUE without spaces';
  if (/\p{C}/u.test(name)) return 'has an invisible character in the name: retype it';
  return undefined;
}

/** Values are literal, as in Docker, although shells and Compose would read these differently. */
function surpriseIn(line: string): string | undefined {
  if (/^[^=]*=(["']).*\1\s*$/.test(line)) return 'the quotes are part of the value';
  if (/\s#\s/.test(line)) return 'the "#" and what follows it are part of the value, not a comment';
  if (/^[^=]*=\s|\s$/.test(line)) return 'the whitespace around the value is part of it';
  return undefined;
}
