/** Translates between the client's file system and Linux's. */
import { dirname, isAbsolute } from 'node:path';
import { IS_WINDOWS, relativePosix, toPosix } from './paths.ts';

const DEVICE_NAME = /^(con|conin\$|conout\$|prn|aux|nul|(com|lpt)[\d¹²³]) *(\.|$)/i;

/** The permission bits on a node. Windows has no execute bit, so every file gets it, as with Docker. */
export function fileMode(mode: number | bigint): number {
  return IS_WINDOWS ? 0o755 : Number(mode) & 0o7777;
}

/** The target of the symlink `path` on a node. A junction's is absolute even if it is its neighbour. */
export function linkTarget(path: string, target: string): string {
  return IS_WINDOWS && isAbsolute(target) ? relativePosix(dirname(path), target) : toPosix(target);
}

/** False if Windows would refuse the file name, or take it for a path, a stream, a device or another name. */
export function isWindowsName(name: string): boolean {
  return !/[<>:"/\\|?*\p{Cc}\uFFFD]|[. ]$/u.test(name) && !DEVICE_NAME.test(name);
}
