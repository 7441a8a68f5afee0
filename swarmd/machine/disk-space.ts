import { statfs } from 'node:fs/promises';

/** Free space a manager needs to start: LevelDB rewrites its newest log, and a snapshot may be due. */
const MIN_FREE_BYTES = 32 * 1024 * 1024;
/** The requirement on a small file system, as a share of its size. */
const MIN_FREE_SHARE = 1 / 20;
const FILES_MIN = 100;

/** Share of a file system kept free when storing data for other nodes. */
const FREE_SHARE = 1 / 10;

/** Whether the file system of `dir` would keep `FREE_SHARE` free after storing `bytes` more. */
export async function hasDiskSpaceFor(dir: string, bytes: number): Promise<boolean> {
  const { bavail, blocks, bsize } = await statfs(dir);
  return bavail * bsize - bytes >= blocks * bsize * FREE_SHARE;
}

/** Best-effort check that the file system of `dir` has enough free space and inodes to keep running. */
export async function hasDiskSpace(dir: string): Promise<boolean> {
  const stats = await statfs(dir).catch(() => undefined);
  // If statfs fails, let the write itself report the problem.
  if (!stats) return true;
  const { bavail, blocks, bsize, files, ffree } = stats;
  // Some file systems do not count inodes.
  if (files > 0 && ffree < FILES_MIN) return false;
  return bavail * bsize >= Math.min(MIN_FREE_BYTES, blocks * bsize * MIN_FREE_SHARE);
}

/**
 * A function that returns how full the file system of `dir` was at the previous call, in percent as
 * `df` computes it. It never waits for the disk, so a hung one does not delay a heartbeat.
 */
export function diskUsageSampler(dir: string): () => number | undefined {
  let percent: number | undefined;
  let isSampling = false;
  const sample = async () => {
    isSampling = true;
    const { blocks = 0, bfree = 0, bavail = 0 } = (await statfs(dir).catch(() => undefined)) ?? {};
    const used = blocks - bfree;
    percent = used + bavail > 0 ? Math.floor((100 * used) / (used + bavail)) : undefined;
    isSampling = false;
  };
  return () => {
    if (!isSampling) void sample();
    return percent;
  };
}
