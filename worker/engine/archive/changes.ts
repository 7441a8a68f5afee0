import { readlinkSync, type Stats } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Mount } from '../../../proto/gen/containerd/types.ts';
import { openRootfs, parentMounts, readOnlyMounts, upperLayer } from '../../runtime/rootfs.ts';
import { HeldFile, unlessMissing, using } from '../../runtime/system/held-file.ts';
import type { RootedFs } from '../../runtime/system/rooted-fs.ts';
import { MARKER_FILE } from '../container/spec/marker-file.ts';
import { etcFiles } from '../network/etc-files.ts';
import type { ContainerRecord } from '../record/record.ts';

/** `Kind` uses Docker's numbers: 0 modified, 1 added, 2 deleted. */
export interface Change {
  readonly Path: string;
  readonly Kind: 0 | 1 | 2;
}

/** Mounted in every container. */
const SYSTEM_MOUNTS = ['/dev', '/proc', '/sys'];

/** The container's mount points and their parent directories. */
interface Mounted {
  readonly places: ReadonlySet<string>;
  readonly above: ReadonlySet<string>;
}

/**
 * The container's changes to its image: the writable layer, minus the mount points that the engine
 * created. `mountDir` is created temporarily.
 */
export async function containerChanges(
  record: ContainerRecord,
  rootfs: readonly Mount[],
  mountDir: string,
): Promise<Change[]> {
  const upper = upperLayer(rootfs);
  if (upper === undefined) return [];
  const whole = openRootfs(readOnlyMounts(rootfs), mountDir);
  const mounted = mountedIn(whole, record);
  whole.close();
  const parents = parentMounts(rootfs);
  const image = parents && openRootfs(parents, mountDir);
  const own = HeldFile.at(upper);
  const old = image?.hold('/');
  try {
    const changes: Change[] = [];
    for await (const change of changesBelow('/', own, old, mounted)) changes.push(change);
    return changes;
  } finally {
    for (const one of [image, own, old]) one?.close();
  }
}

/** `old` is the same directory in the image, if it exists. */
async function* changesBelow(
  dir: string,
  own: HeldFile,
  old: HeldFile | undefined,
  mounted: Mounted,
): AsyncGenerator<Change> {
  for (const name of await own.names()) {
    const path = join(dir, `${name}`);
    if (mounted.places.has(path)) continue;
    const now = unlessMissing(() => own.hold(name));
    const before = old && unlessMissing(() => old.hold(name));
    try {
      if (!now) continue;
      const change = { Path: path, Kind: kindOf(now.stats(), before) };
      const isDirectory = now.stats().isDirectory();
      const leadsToMount = isDirectory && mounted.above.has(path);
      let isReported = !leadsToMount || !isSameDirectory(now.stats(), before?.stats());
      if (isReported) yield change;
      if (!isDirectory) continue;
      const both = before?.stats().isDirectory() ? before : undefined;
      for await (const below of changesBelow(path, now, both, mounted)) {
        if (!isReported) yield change;
        isReported = true;
        yield below;
      }
    } finally {
      now?.close();
      before?.close();
    }
  }
}

function kindOf(now: Stats, before: HeldFile | undefined): Change['Kind'] {
  const whiteout = now.isCharacterDevice() && now.rdev === 0;
  if (whiteout) return 2;
  return before ? 0 : 1;
}

/** Whether the directory is new, or an unchanged copy-up from the image. */
function isSameDirectory(now: Stats, before: Stats = now): boolean {
  return now.mode === before.mode && now.uid === before.uid && now.gid === before.gid;
}

/** `whole` is the container's filesystem, as a detached mount. */
function mountedIn(whole: RootedFs, { injected, mounts }: ContainerRecord): Mounted {
  const paths = [
    ...SYSTEM_MOUNTS,
    MARKER_FILE,
    ...etcFiles('').map(({ destination }) => destination),
    ...mounts.map(({ destination }) => destination),
    ...injected.map(({ target }) => target),
  ];
  const places = new Set(paths.map((path) => withoutLinks(whole, path)));
  const above = new Set<string>();
  for (const place of places) {
    for (let dir = dirname(place); dir !== '/'; dir = dirname(dir)) above.add(dir);
  }
  return { places, above };
}

function withoutLinks(whole: RootedFs, path: string): string {
  const file = unlessMissing(() => whole.follow(path));
  return file ? using(file, (held) => readlinkSync(held.path)) : path;
}
