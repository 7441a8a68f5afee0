// When an unchanged stamp proves that a file is unchanged.
import { statfsSync } from 'node:fs';
import { awaitWrites, writeBack } from '../../../../runtime/system/file-syscalls.ts';
import type { OpenEntry } from '../../../files/tree/entry.ts';

/** A write within the timestamp granularity of the last one leaves the ctime as it is. */
export const RACY_MS = 2_000;
/** tmpfs, ramfs and overlayfs: `writeBack` does not make writes through a mapping update the ctime. */
const UNRELIABLE_CTIME = [0x01021994, 0x858458f6, 0x794c7630];

export function tracksWrites(dir: string): boolean {
  return !UNRELIABLE_CTIME.includes(statfsSync(dir).type);
}

/** Call before reading a file that gets a stamp: every write that the read misses then changes the ctime. */
export function armStamp(fd: number): void {
  awaitWrites(fd);
  // A store to a mapped page updates the ctime only if the page is clean.
  writeBack(fd);
}

/** `time` must be taken before the entry's stat. */
export function isSettled({ stats }: OpenEntry, time: number): boolean {
  return Number(stats.ctimeMs) < time - RACY_MS;
}
