// The cgroup settings that both the engine and the managers validate.
import { invalid } from '../../base/errors.ts';

export const BLKIO_WEIGHT = { min: 10, max: 1_000 } as const;
export const CPU_PERIOD_US = { min: 1_000, max: 1_000_000 } as const;
export const CPU_QUOTA_MIN_US = 1_000;

/** A cpuset list, such as `0-2,7`. */
export const CPUSET = /^\d{1,5}(-\d{1,5})?(,\d{1,5}(-\d{1,5})?)*$/;

/** Whether a cgroup parent names a systemd slice. */
export function isSlice(parent: string): boolean {
  return parent.endsWith('.slice') && !parent.includes('/');
}

/** Throws SWM_INVALID_ARGUMENT unless `parent` is a slice or stays inside the cgroup hierarchy. */
export function checkCgroupParent(parent: string): void {
  if (isSlice(parent) || (parent.startsWith('/') && !parent.split('/').includes('..'))) return;
  throw invalid(`cgroup-parent "${parent}" must be an absolute cgroup path`);
}
