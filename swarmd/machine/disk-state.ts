// How full the state directory's file system is, and whether it accepts writes.

import { constants } from 'node:fs';
import { access, rm, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../common/async/clock.ts';
import { endsWithin } from '../../common/async/deadline.ts';
import { errorCode } from '../../common/base/system-errors.ts';
import { writeFileAtomic } from '../../common/system/storage/atomic-file.ts';
import {
  type FsStats,
  hasDiskSpace,
  hasFreeBlocks,
  hasFreeInodes,
} from '../../common/system/storage/free-space.ts';
import { DiskFault } from '../../proto/gen/swarm/types.ts';

/** Below these, writes fail: a removal releases about as much of the engine's reserve. */
const FULL_BYTES = 2 * 1024 * 1024;
const FULL_INODES = 16;
const READ_TIMEOUT_MS = 1_000;
const HUNG_MS = 30_000;

export interface DiskState {
  /** Of the space or of the inodes, whichever is higher, as `df` computes it. */
  readonly diskUsedPercent?: number;
  readonly diskFault?: DiskFault;
}

/** `previous` makes a full disk count as full until a manager could resume on it. */
export function diskStateOf(stats: FsStats, previous?: DiskFault): DiskState {
  const { bavail, bfree, blocks, bsize, ffree, files } = stats;
  const used = blocks - bfree;
  if (used + bavail === 0) return {};
  const share = Math.max(used / (used + bavail), files > 0 ? (files - ffree) / files : 0);
  const usage = { diskUsedPercent: Math.floor(100 * share) };
  if (!hasFreeBlocks(stats) && (previous === DiskFault.FULL || bavail * bsize < FULL_BYTES))
    return { ...usage, diskFault: DiskFault.FULL };
  if (!hasFreeInodes(stats) && (previous === DiskFault.NO_INODES || ffree < FULL_INODES))
    return { ...usage, diskFault: DiskFault.NO_INODES };
  return usage;
}

/** Writes nothing, and never rejects. */
async function readDiskState(dir: string, previous?: DiskFault): Promise<DiskState> {
  try {
    await access(dir, constants.W_OK);
    return diskStateOf(await statfs(dir), previous);
  } catch (error) {
    const code = errorCode(error);
    if (code === 'EROFS') return { diskFault: DiskFault.READ_ONLY };
    return code === 'EIO' ? { diskFault: DiskFault.FAILING } : {};
  }
}

/** Empty if the disk does not respond in time. */
export async function diskStateNow(clock: Clock, dir: string): Promise<DiskState> {
  const reading = readDiskState(dir);
  return (await endsWithin(clock, READ_TIMEOUT_MS, reading)) ? reading : {};
}

/**
 * A function that returns the state at the previous call. It never waits for the disk, so a hung one
 * does not delay a heartbeat.
 */
export function diskSampler(clock: Clock, dir: string): () => DiskState {
  let state: DiskState = {};
  let samplingSince: number | undefined;
  const sample = async (): Promise<void> => {
    samplingSince = clock.monotonic();
    state = await readDiskState(dir, state.diskFault);
    samplingSince = undefined;
  };
  return () => {
    if (samplingSince === undefined) void sample();
    else if (clock.monotonic() - samplingSince > HUNG_MS) return { diskFault: DiskFault.FAILING };
    return state;
  };
}

/** Whether `dir` has space, and a synced write to it succeeds. */
export async function acceptsWrites(dir: string): Promise<boolean> {
  if (!(await hasDiskSpace(dir))) return false;
  const path = join(dir, 'write-probe');
  try {
    await writeFileAtomic(path, 'probe');
    await rm(path);
    return true;
  } catch (error) {
    // The restart reports a missing directory.
    return errorCode(error) === 'ENOENT';
  }
}
