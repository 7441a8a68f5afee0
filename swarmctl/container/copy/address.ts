import { IS_WINDOWS, isWindowsPath, toPosix } from '../../base/platform/paths.ts';

/** One side of `cp`: a path of this machine or, with `container`, of a container; `-` is a stream. */
export interface Address {
  readonly container?: string;
  readonly path: string;
}

/** CONTAINER:PATH, unless it begins like a path: ./a:b is a local file, and on Windows so is C:\b. */
export function parseAddress(text: string): Address {
  const colon = text.indexOf(':');
  const isPath = /^[./]/.test(toPosix(text)) || (IS_WINDOWS && isWindowsPath(text));
  if (colon < 1 || isPath) return { path: toPosix(text) };
  return { container: text.slice(0, colon), path: text.slice(colon + 1) };
}

/** The content of a directory is meant, not the directory: /etc/. */
export function meansContent(path: string): boolean {
  return /(^|\/)\.\/*$/.test(path);
}

/** Only a directory can have this name. */
export function meansDirectory(path: string): boolean {
  return path.endsWith('/') || meansContent(path);
}
