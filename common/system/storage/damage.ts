import { SwarmError } from '../../base/errors.ts';

export interface DamageInit {
  /** The remedy, in one sentence. */
  readonly hint: string;
  readonly cause?: unknown;
}

/** The error for a corrupt file or directory. It is permanent: callers must not retry. */
export function damagedFile(path: string, what: string, init: DamageInit): SwarmError {
  return new SwarmError('SWM_DAMAGED', `${path} is damaged: ${what}`, init);
}

/** Matches the C library's texts, which LevelDB quotes, and the lower-case ones of Node.js. */
const DISK_ERROR =
  /no space left on device|disk quota exceeded|read-only file system|too many open files|file table overflow|permission denied/i;

/** Whether this is a disk error that may be transient, and does not indicate corruption. */
export function isDiskError(message: string): boolean {
  return DISK_ERROR.test(message);
}

/** Whether this disk error means that blocks, inodes or a quota are exhausted. */
export function isOutOfSpace(message: string): boolean {
  return /no space left on device|disk quota exceeded/i.test(message);
}
