import { mkdirSync, writeFileSync } from 'node:fs';
import { basename, dirname, relative } from 'node:path';
import { invalid, SwarmError } from '../../../common/base/errors.ts';
import { errorCode } from '../../../common/base/system-errors.ts';
import { bindMount } from '../../runtime/rootfs.ts';
import { HeldFile, unlessMissing, using } from '../../runtime/system/held-file.ts';
import { mountFlags } from '../../runtime/system/libc.ts';
import type { RemoteMounts } from '../../runtime/system/remote-mounts.ts';
import { RootedFs } from '../../runtime/system/rooted-fs.ts';
import { copyTree } from './copy-tree.ts';

/** The host path of a mount source. Opening it can block: see `FsHelper`. */
export interface Source {
  readonly path: string;
  /** The volume or image that contains `path`. Its symlinks are untrusted and cannot leave it. */
  readonly base?: string;
  /** Refuses symlinks that point outside `base`, instead of resolving them with `base` as the root. */
  readonly isSubpath?: boolean;
}

/** The remote mount that opening the source could block on. Does not block itself. */
export function remoteMountOf({ base, path }: Source, remotes: RemoteMounts): string | undefined {
  return base === undefined ? remotes.along(path) : remotes.alongOrBelow(base);
}

/** Throws SWM_INVALID_ARGUMENT for a subpath that escapes, and system errors such as ENOENT. */
export function holdSource({ base, isSubpath, path }: Source): HeldFile {
  if (base === undefined) return HeldFile.at(path);
  const root = RootedFs.at(base);
  const subpath = relative(base, path);
  try {
    return isSubpath ? root.beneath(subpath) : root.follow(subpath);
  } catch (error) {
    if (errorCode(error) !== 'EXDEV') throw error;
    throw invalid(
      `path concatenation escapes the base directory, base: ${base}, subpath: ${subpath}`,
      'A symlink in a subpath must be relative and stay inside the volume or image.',
    );
  } finally {
    root.close();
  }
}

/**
 * The `MountFlag`s of the source's mount; undefined if the source is missing. statfs(2) bypasses
 * the client's caches, so a dead server blocks this call instead of runc.
 */
export function probeSource(source: Source): { flags: number; isDirectory: boolean } | undefined {
  const file = unlessMissing(() => holdSource(source));
  if (!file) return undefined;
  try {
    return { flags: mountFlags(file.fd), isDirectory: file.stats().isDirectory() };
  } finally {
    file.close();
  }
}

/** Creates a missing source as a directory, with its parents. */
export function createSource(source: Source): void {
  if (probeSource(source)) return;
  const { path } = source;
  const above = { ...source, path: dirname(path) };
  createSource(above);
  const parent = holdSource(above);
  try {
    mkdirSync(parent.child(basename(path)));
  } catch (error) {
    // Another container may have just created it.
    if (probeSource(source)) return;
    const message = `error while creating mount source path '${path}': ${errorCode(error)}`;
    throw new SwarmError('SWM_INVALID_ARGUMENT', message, { cause: error });
  } finally {
    parent.close();
  }
}

/** Copies the directory `from` into the source if that is empty. */
export async function fillSource(args: { source: Source; from: string }): Promise<void> {
  const to = holdSource(args.source);
  let from: HeldFile | undefined;
  try {
    if (!(await to.isEmpty())) return;
    from = HeldFile.at(args.from);
    await copyTree(from, to);
  } finally {
    from?.close();
    to.close();
  }
}

/** Creates `target` and bind-mounts the source there. */
export function pinSource({ source, target }: { source: Source; target: string }): void {
  using(holdSource(source), (file) => {
    if (file.stats().isDirectory()) mkdirSync(target);
    else writeFileSync(target, '');
    bindMount(file.path, target, () => HeldFile.at(target));
  });
}
