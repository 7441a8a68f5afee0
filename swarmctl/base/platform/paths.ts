/** Paths of the client's machine, which may run Windows. Those of nodes and containers are always POSIX. */
import { homedir } from 'node:os';
import { isAbsolute, relative, sep } from 'node:path';

export const IS_WINDOWS = process.platform === 'win32';

/** Elsewhere than on Windows, a backslash is part of a name. */
export function toPosix(path: string): string {
  return path.replaceAll(sep, '/');
}

/** The same on every system, so it may go into names, labels and archives. Absolute for another drive. */
export function relativePosix(from: string, to: string): string {
  return toPosix(relative(from, to));
}

/** Whether a result of `relativePosix` leads out of its directory. */
export function isOutside(path: string): boolean {
  return path.startsWith('../') || isAbsolute(path);
}

/** Whether `path` is `directory` or lies below it. Both are absolute and normalized. */
export function isWithin(path: string, directory: string): boolean {
  return `${toPosix(path)}/`.startsWith(toPosix(directory).replace(/\/?$/, '/'));
}

/** Starts with a drive or a UNC share. */
export function isWindowsPath(path: string): boolean {
  return /^(?:[a-z]:[\\/]|\\\\)/i.test(path);
}

/** On Windows, Docker and OpenSSH ignore HOME. */
export function homeDirectory(env: NodeJS.ProcessEnv): string {
  return homeVariable(env) || homedir();
}

export function homeVariable(env: NodeJS.ProcessEnv): string | undefined {
  return env[IS_WINDOWS ? 'USERPROFILE' : 'HOME'];
}
