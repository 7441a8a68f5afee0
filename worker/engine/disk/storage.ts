import { statfs } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import type { StorageEntry, StorageUsage } from '../../../common/api/data/storage.ts';
import { upperLayer } from '../../runtime/rootfs.ts';
import type { Snapshots } from '../../runtime/snapshots.ts';
import { type LayoutFacts, ownerOf } from './layout.ts';
import type { Reclaimer } from './reclaimer.ts';
import { allocated, allocatedUsage, visitFiles } from './usage.ts';

/** Where `pruneCaches` frees space. */
const CACHE_DIRS = ['containerd', 'build', 'buildkit', 'restic', 'volumes/.snapshots'];

export interface StorageComponents {
  readonly dirs: { readonly state: string };
  readonly runtime: { readonly snapshots: Pick<Snapshots, 'mounts'> };
  readonly table: { all(): readonly { readonly id: string }[] };
  readonly standbys: {
    list(): Promise<readonly { name: string; dir: string; journal?: string | undefined }[]>;
  };
}

/** Attributes every file of the state directory. */
export async function measureStorage(
  components: StorageComponents,
  keptCopies: readonly string[],
): Promise<StorageUsage> {
  const facts: LayoutFacts = {
    keptCopies: new Set(keptCopies),
    writableLayers: await writableLayers(components),
    standbys: await standbyNames(components),
  };
  const entries = new Map<string, StorageEntry>();
  await visitFiles(components.dirs.state, (path, stats) => {
    const owner = ownerOf(path, facts);
    const key = `${owner.Kind}/${owner.Name ?? ''}`;
    entries.set(key, { ...owner, Size: (entries.get(key)?.Size ?? 0) + allocated(stats) });
  });
  const { bavail, blocks, bsize } = await statfs(components.dirs.state);
  return {
    Storage: [...entries].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, entry]) => entry),
    Disk: { Size: blocks * bsize, Available: bavail * bsize },
  };
}

/** Resolves with the freed bytes. Free space would not tell them, because tasks write meanwhile. */
export async function pruneCaches(reclaimer: Reclaimer, stateDir: string): Promise<number> {
  const measure = async (): Promise<number> => {
    let total = 0;
    for (const dir of CACHE_DIRS) total += await allocatedUsage(join(stateDir, dir));
    return total;
  };
  const before = await measure();
  // Images go last: their removal writes to containerd's database, which needs space.
  await reclaimer.evictAll(['snapshots', 'backup-cache', 'build-cache', 'built-images']);
  return Math.max(before - (await measure()), 0);
}

async function writableLayers({ runtime, table }: StorageComponents): Promise<Set<string>> {
  const ids = new Set<string>();
  for (const { id } of table.all()) {
    const upper = upperLayer(await runtime.snapshots.mounts(id).catch(() => []));
    if (upper) ids.add(basename(dirname(upper)));
  }
  return ids;
}

/** With a damaged catalog, the copies go by the names of their directories. */
async function standbyNames({ standbys }: StorageComponents): Promise<Map<string, string>> {
  const names = new Map<string, string>();
  for (const { name, dir, journal } of await standbys.list().catch(() => [])) {
    names.set(dir, name);
    if (journal) names.set(journal, name);
  }
  return names;
}
