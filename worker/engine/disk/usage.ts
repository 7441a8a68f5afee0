import type { Stats } from 'node:fs';
import { lstat, readdir, readFile, realpath } from 'node:fs/promises';
import { join, relative } from 'node:path';

/** More would delay Raft's writes, which share the thread pool. */
const CONCURRENT_STATS = 8;
const BLOCK_BYTES = 512;

/** Bytes in a directory's files, as Docker counts them: hard links once, directories not at all. */
export async function diskUsage(root: string): Promise<number> {
  let total = 0;
  await visitFiles(root, (_path, stats) => {
    if (!stats.isDirectory()) total += stats.size;
  });
  return total;
}

/** Bytes that a directory takes on its disk, as du(1) counts them. */
export async function allocatedUsage(root: string): Promise<number> {
  let total = 0;
  await visitFiles(root, (_path, stats) => {
    total += allocated(stats);
  });
  return total;
}

export const allocated = ({ blocks }: Stats): number => blocks * BLOCK_BYTES;

/**
 * Visits each inode once, with its path relative to `root`; in latin1, since names need not be UTF-8.
 * Mount points below `root` are skipped without a stat, which would hang on a dead NFS server.
 */
export async function visitFiles(
  root: string,
  visit: (path: string, stats: Stats) => void,
): Promise<void> {
  const top = await realpath(root, 'latin1').catch(() => undefined);
  if (top === undefined) return;
  const mounts = await currentMounts();
  const seen = new Set<string>();
  const pending = [''];
  const read = async (path: string): Promise<void> => {
    const absolute = join(top, path);
    if (path && mounts.has(absolute)) return;
    const bytes = Buffer.from(absolute, 'latin1');
    const stats = await lstat(bytes).catch(() => undefined);
    if (!stats) return;
    if (stats.isDirectory()) {
      for (const name of await readdir(bytes, 'latin1').catch(() => []))
        pending.push(path ? `${path}/${name}` : name);
    } else if (stats.nlink > 1) {
      const inode = `${stats.dev}:${stats.ino}`;
      if (seen.has(inode)) return;
      seen.add(inode);
    }
    visit(path, stats);
  };
  while (pending.length > 0) await Promise.all(pending.splice(-CONCURRENT_STATS).map(read));
}

let mountsRead: Promise<ReadonlySet<string>> | undefined;

/** Concurrent walks share one read, because all volumes are measured at once. */
function currentMounts(): Promise<ReadonlySet<string>> {
  mountsRead ??= readFile('/proc/self/mountinfo', 'latin1')
    .then(foreignMounts)
    .finally(() => {
      mountsRead = undefined;
    });
  return mountsRead;
}

/** The mount points, except directories that are bound onto themselves, as buildah's storage is. */
function foreignMounts(mountinfo: string): ReadonlySet<string> {
  const mounts = mountinfo
    .trimEnd()
    .split('\n')
    .map((line) => {
      const [id, parentId, device, root = '', point = ''] = line.split(' ', 5).map(unescapeOctal);
      return { id, parentId, device, root, point };
    });
  const byId = new Map(mounts.map((mount) => [mount.id, mount]));
  const foreign = mounts.filter(({ parentId, device, root, point }) => {
    const parent = byId.get(parentId);
    if (!parent || parent.device !== device) return true;
    return root !== join(parent.root, relative(parent.point, point));
  });
  return new Set(foreign.map(({ point }) => point));
}

function unescapeOctal(field: string): string {
  return field.replace(/\\([0-7]{3})/g, (_, code) => String.fromCharCode(Number.parseInt(code, 8)));
}
