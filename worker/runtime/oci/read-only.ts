import { posix } from 'node:path';
import { SwarmError } from '../../../common/base/errors.ts';
import type { HostConfig } from '../config-types.ts';
import type { OciMount } from './types.ts';

/**
 * Read-only binds with all that is mounted below them, which `ro` alone leaves writable. Where that
 * cannot be done they stay as they are, and SWM_FAILED_PRECONDITION is thrown for those that insist.
 */
export function readOnlyThroughout(
  mounts: readonly OciMount[],
  { Mounts }: HostConfig,
  supported: boolean,
): OciMount[] {
  const options = new Map(
    (Mounts ?? []).map(({ Target = '', BindOptions }) => [withoutSlash(Target), BindOptions]),
  );
  return mounts.map((mount) => {
    const asked = options.get(mount.destination);
    const recursive = mount.options.includes('rbind') && mount.options.includes('ro');
    if (!recursive || asked?.ReadOnlyNonRecursive) return mount;
    if (supported) {
      return { ...mount, options: mount.options.map((one) => (one === 'ro' ? 'rro' : one)) };
    }
    if (!asked?.ReadOnlyForceRecursive) return mount;
    throw new SwarmError(
      'SWM_FAILED_PRECONDITION',
      `the mount of ${mount.destination} cannot be made recursively read-only on this node`,
      { hint: 'This requires Linux 5.12 and runc 1.1. Upgrade, or omit ReadOnlyForceRecursive.' },
    );
  });
}

const withoutSlash = (path: string) => posix.normalize(path).replace(/(.)\/$/, '$1');
