// The three-way merge of a seed into a volume: see docs/internals/volumes.md#seeded-volumes.

import { readFile } from 'node:fs/promises';
import { posix } from 'node:path';
import { parentOf } from '../../../common/formats/tar/entry.ts';
import type { Owner, Seed, SeedEntry } from '../record/seeds.ts';
import { DIRECTORY, digestOf, Manifest } from './seed-manifest.ts';
import { type Attributes, SeededTree } from './seeded-tree.ts';

const NAME_MAX = 255;

export interface MergeArgs extends Pick<Seed, 'entries' | 'subpaths'> {
  /** The volume's directory on the host. */
  readonly root: string;
  /** The container's user, unless it mounts the volume read-only. */
  readonly writer?: Owner | undefined;
}

interface Merge {
  readonly tree: SeededTree;
  readonly manifest: Manifest;
  readonly entries: ReadonlyMap<string, SeedEntry>;
  readonly writer: Owner | undefined;
}

/** Idempotent. Returns the paths at which a container's change keeps out one of the source. */
export async function mergeSeed({ root, entries, subpaths, writer }: MergeArgs): Promise<string[]> {
  const [tree, manifest] = [new SeededTree(root), new Manifest(root)];
  const parentsFirst = entries.toSorted((a, b) => a.path.length - b.path.length);
  const merge = {
    tree,
    manifest,
    writer,
    entries: new Map(parentsFirst.map((one) => [one.path, one])),
  };
  await tree.removeTemporary();
  await removeObsolete(merge, subpaths);
  const conflicts: string[] = [];
  for (const entry of merge.entries.values()) {
    const { path, content } = entry;
    // A subpath cannot be mounted unless it exists.
    if (subpaths.includes(path) && !(await tree.stat(path))) manifest.delete(path);
    const isMerged = content
      ? await mergeFile(merge, entry, await readFile(content))
      : await mergeDirectory(merge, entry);
    if (!isMerged) conflicts.push(path);
  }
  if (writer && writer.uid !== 0) await grantAccess(merge, writer);
  return conflicts.sort();
}

/** Removes what the source no longer has, or has as another type, unless a container wrote it. */
async function removeObsolete(
  { tree, manifest, entries }: Merge,
  subpaths: readonly string[],
): Promise<void> {
  const wanted = [...entries.values()]
    .filter(({ path, content }) => !content === (manifest.get(path)?.digest === DIRECTORY))
    .map(({ path }) => path);
  if (!manifest.hasOtherThan(wanted)) return;
  const visit = async (path: string): Promise<void> => {
    const isSeeded = (child: string) => manifest.get(child) !== undefined;
    for (const child of await tree.children(path, isSeeded)) await visit(child);
    const base = manifest.get(path);
    if (!base || path === '' || wanted.includes(path)) return;
    await tree.remove(conflictPath(path), base.digest);
    if (!base.isAdopted) await tree.remove(path, base.digest);
    manifest.delete(path);
  };
  for (const subpath of subpaths) await visit(subpath);
  if (subpaths.includes('')) manifest.keepOnly(wanted);
}

async function mergeDirectory(merge: Merge, entry: SeedEntry): Promise<boolean> {
  const { tree, manifest } = merge;
  const { path, mode } = entry;
  const base = manifest.get(path);
  if (base?.mode === mode) return true;
  const isAdopted = base?.isAdopted ?? (path !== '' && (await tree.stat(path)) !== undefined);
  await makeDirectories(merge, path);
  const found = await tree.stat(path);
  if (!found?.isDirectory()) return false;
  if (base) await tree.setAttributes(path, { ...found, mode });
  else if (merge.entries.size === 1) await shareRoot(merge, entry, found);
  // A new volume's root. A directory that a container has used keeps its owner and mode.
  else if (found.uid === 0 && (await tree.isEmpty(path))) await tree.setAttributes(path, entry);
  manifest.set(path, { digest: DIRECTORY, mode, isAdopted });
  return true;
}

/** Adds an empty source's write access to that of the image, whose owner and files the root may have. */
async function shareRoot(
  { tree, writer }: Merge,
  source: SeedEntry,
  found: Attributes,
): Promise<void> {
  const isEmpty = await tree.isEmpty('');
  // A private directory with data stays private, or PostgreSQL would refuse it.
  if (!isEmpty && !(found.mode & 0o007)) return;
  const isWritersOwn = writer?.uid === source.uid;
  const uid = source.uid !== 0 && (found.uid === 0 || isWritersOwn) ? source.uid : found.uid;
  const sharesGroup = uid === found.uid && source.gid !== 0 && (source.mode & 0o020) !== 0;
  // The former owner keeps its access through the group.
  const groupBits = uid !== found.uid || sharesGroup ? 0o070 : 0;
  const worldBits = source.mode & 0o002 ? 0o777 : 0;
  const gid = sharesGroup && !(found.mode & 0o020) ? source.gid : found.gid;
  await tree.setAttributes('', { uid, gid, mode: (found.mode & 0o7777) | groupBits | worldBits });
}

async function mergeFile(merge: Merge, entry: SeedEntry, data: Buffer): Promise<boolean> {
  const { tree, manifest } = merge;
  const { path, mode } = entry;
  const [base, digest] = [manifest.get(path), digestOf(data)];
  let isAdopted = base?.isAdopted ?? true;
  if (base?.digest !== digest) {
    const current = await tree.digest(path);
    isAdopted = current !== undefined && (isAdopted || current === digest);
    if (!(await updateContent(merge, entry, data, current))) return false;
  }
  const found = base && base.mode !== mode ? await tree.stat(path) : undefined;
  if (found?.isFile()) await tree.setAttributes(path, { ...found, mode });
  manifest.set(path, { digest, mode, isAdopted });
  return !(await tree.stat(conflictPath(path)));
}

/** Writes the source's version to its path, or beside a container's version. False if neither works. */
async function updateContent(
  merge: Merge,
  entry: SeedEntry,
  data: Buffer,
  current: string | undefined,
): Promise<boolean> {
  const { tree, manifest } = merge;
  const { path } = entry;
  const [base, aside] = [manifest.get(path), conflictPath(path)];
  if (base) await tree.remove(aside, base.digest);
  if (current === digestOf(data)) return true;
  if (current === undefined) await makeDirectories(merge, parentOf(path));
  if (current === undefined || current === base?.digest) {
    // An entrypoint may have changed the owner or the mode.
    const { uid, gid, mode } = (await tree.stat(path)) ?? entry;
    if (await tree.write(path, data, { uid, gid, mode: mode & 0o777 }, current)) return true;
  }
  return (await tree.digest(aside)) === digestOf(data) || tree.write(aside, data, entry, undefined);
}

async function makeDirectories(merge: Merge, path: string): Promise<void> {
  if (await merge.tree.stat(path)) return;
  await makeDirectories(merge, parentOf(path));
  await merge.tree.makeDirectory(path, merge.entries.get(path) ?? { uid: 0, gid: 0, mode: 0o755 });
}

/** The client's user IDs rarely match an image's. Files that a container has chowned are left alone. */
async function grantAccess({ tree, entries }: Merge, writer: Owner): Promise<void> {
  for (const { path, uid } of entries.values()) {
    const found = await tree.stat(path);
    if (found?.uid !== uid || uid === writer.uid) continue;
    await tree.setAttributes(path, accessibleTo(writer, found));
  }
}

/** An owner other than root may be another service's user, so the writer gets its rights as the group. */
function accessibleTo(writer: Owner, { uid, mode }: Attributes): Attributes {
  if (uid === 0) return { ...writer, mode: mode & 0o777 };
  return { uid, gid: writer.gid, mode: (mode & 0o777) | ((mode & 0o700) >> 3) };
}

/** A hidden name, so that patterns such as `conf.d/*` do not match it. */
function conflictPath(path: string): string {
  const name = `.${posix.basename(path)}.swarm-new`;
  return posix.join(
    parentOf(path),
    Buffer.byteLength(name) <= NAME_MAX ? name : `.${digestOf(name)}.swarm-new`,
  );
}
