/** Fields of statfs(2). */
export interface DiskCounts {
  readonly blocks: number;
  readonly bfree: number;
  readonly bavail: number;
  readonly files: number;
  readonly ffree: number;
}

/** The higher of `df`'s figures for space and for inodes, which some file systems do not count. */
export function usedPercent({ bavail, bfree, blocks, ffree, files }: DiskCounts): number {
  const percent = (used: number, free: number) => (used > 0 ? (100 * used) / (used + free) : 0);
  return Math.max(percent(blocks - bfree, bavail), percent(files - ffree, ffree));
}
