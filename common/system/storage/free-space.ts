import { statfs } from 'node:fs/promises';

/** Free space a manager needs to start: LevelDB rewrites its newest log, and a snapshot may be due. */
const MIN_FREE_BYTES = 32 * 1024 * 1024;
/** The requirement on a small file system, as a share of its size. */
const MIN_FREE_SHARE = 1 / 20;
const FILES_MIN = 100;

export interface FsStats {
  readonly bavail: number;
  readonly bfree: number;
  readonly blocks: number;
  readonly bsize: number;
  /** 0 on a file system that does not count inodes. */
  readonly files: number;
  readonly ffree: number;
}

export function hasFreeBlocks({ bavail, blocks, bsize }: FsStats): boolean {
  return bavail * bsize >= Math.min(MIN_FREE_BYTES, blocks * bsize * MIN_FREE_SHARE);
}

export function hasFreeInodes({ files, ffree }: FsStats): boolean {
  return files === 0 || ffree >= FILES_MIN;
}

/** Best-effort check that the file system of `dir` has enough free space and inodes to keep running. */
export async function hasDiskSpace(dir: string): Promise<boolean> {
  const stats = await statfs(dir).catch(() => undefined);
  // If statfs fails, let the write itself report the problem.
  return !stats || (hasFreeBlocks(stats) && hasFreeInodes(stats));
}
