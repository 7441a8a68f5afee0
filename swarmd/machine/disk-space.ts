import { statfs } from 'node:fs/promises';

/** Share of a file system kept free when storing data for other nodes. */
const FREE_SHARE = 1 / 10;

/** Whether the file system of `dir` would keep `FREE_SHARE` free after storing `bytes` more. */
export async function hasDiskSpaceFor(dir: string, bytes: number): Promise<boolean> {
  const { bavail, blocks, bsize } = await statfs(dir);
  return bavail * bsize - bytes >= blocks * bsize * FREE_SHARE;
}
