// How a service spec carries the files of a seeded volume: see docs/internals/volumes.md#seeded-volumes.
import { posix } from 'node:path';
import { SEED_DIRECTORY } from './volume-policy.ts';

export const SEED_FEATURE_LEVEL = 3;

/** S_IFDIR. In the mode of a seed's config reference, it marks a directory. */
export const DIRECTORY_BIT = 0o40000;

/** The target of a config or secret that the node writes to `path` in the volume, instead of mounting it. */
export function seedTarget(volume: string, path = ''): string {
  return posix.join(SEED_DIRECTORY, volume, path);
}

/** Whether `path` is `subpath` or lies below it. Both are relative to a volume, whose root is ''. */
export function isInSubpath(path: string, subpath: string): boolean {
  return subpath === '' || `${path}/`.startsWith(`${subpath}/`);
}
