import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';

/**
 * What to spawn for `program`. On Windows, Node.js starts only executables, and a batch
 * file in PATH needs cmd.exe. That parses its arguments again, so it gets only plain words.
 */
export function withBatchFiles(
  program: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv,
): [string, readonly string[]] {
  const words = [program, ...args];
  if (process.platform !== 'win32' || words.some((word) => !/^[\w.-]+$/.test(word))) {
    return [program, args];
  }
  const directories = (env['PATH'] ?? env['Path'] ?? '').split(delimiter).filter(Boolean);
  const has = (extension: string) =>
    directories.some((directory) => existsSync(join(directory, `${program}.${extension}`)));
  const isBatchFile = !has('exe') && (has('cmd') || has('bat'));
  return isBatchFile ? ['cmd.exe', ['/d', '/c', ...words]] : [program, args];
}
