import { posix } from 'node:path';
import { SwarmError } from '../../../common/base/errors.ts';
import { isSlice } from '../../../common/docker/containers/cgroup-options.ts';

const SCOPE_PREFIX = 'swarm';
const ROOT_SLICE = '-.slice';
/** systemd.slice(5): dashes separate the names of the slice's ancestors. */
const SLICE = /^[\w.\\]+(-[\w.\\]+)*\.slice$/;
const UNIT_NAME_MAX = 255;
const SYSTEMD_PATH = /^([^/:]+\.slice):([^:]+):([^:]+)$/;

/**
 * Normalizes a `--cgroup-parent`. Under systemd, `NAME.slice` stays the name of a slice. Anything
 * else becomes an absolute path, as with Docker's cgroupfs driver. Throws SWM_INVALID_ARGUMENT.
 */
export function cgroupParent(text: string, host: { readonly systemd: boolean }): string {
  if (!host.systemd || !isSlice(text)) return text.replace(/^\/*/, '/');
  if (text === ROOT_SLICE || (SLICE.test(text) && text.length <= UNIT_NAME_MAX)) return text;
  throw new SwarmError(
    'SWM_INVALID_ARGUMENT',
    `cgroup-parent "${text}" is not a valid slice name`,
    {
      hint: 'Use names separated by single dashes, as in my-app.slice, or an absolute cgroup path.',
    },
  );
}

/** The OCI `cgroupsPath` of a container. In a slice, runc has systemd create a scope for it. */
export function cgroupsPath(parent: string, id: string): string {
  return isSlice(parent) ? `${parent}:${SCOPE_PREFIX}:${id}` : posix.join(parent, id);
}

export function usesSystemd(path: string): boolean {
  return SYSTEMD_PATH.test(path);
}

/** Where a `cgroupsPath` is, relative to the root of each hierarchy. */
export function cgroupDirectory(path: string): string {
  const [, slice, prefix, name] = SYSTEMD_PATH.exec(path) ?? [];
  if (slice === undefined) return path;
  const words = slice === ROOT_SLICE ? [] : slice.replace(/\.slice$/, '').split('-');
  const ancestors = words.map((_, last) => `${words.slice(0, last + 1).join('-')}.slice`);
  return posix.join('/', ...ancestors, `${prefix}-${name}.scope`);
}
