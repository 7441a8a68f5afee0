import { mkdirSync, realpathSync, rmdirSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { SwarmError } from '../../common/base/errors.ts';
import { ENGINE_LIMITS } from '../../common/limits/engine.ts';
import type { Mount } from '../../proto/gen/containerd/types.ts';
import type { AccountFiles } from './oci/user.ts';
import { HeldFile } from './system/held-file.ts';
import { MountFlag, makeTreeReadOnly, mount, unmount } from './system/libc.ts';
import { mountedPaths } from './system/mount-table.ts';
import { RootedFs } from './system/rooted-fs.ts';

export async function accountFiles(root: RootedFs): Promise<AccountFiles> {
  const [passwd, group] = await Promise.all([
    root.readText('/etc/passwd', ENGINE_LIMITS.accountFile.max),
    root.readText('/etc/group', ENGINE_LIMITS.accountFile.max),
  ]);
  return { passwd, group };
}

/**
 * The file system of a running container as its first process sees it. When that has ended, another
 * process may have its number: so it is held while its control group is compared.
 */
export async function processRoot(pid: number, containerId: string): Promise<RootedFs> {
  let process: HeldFile | undefined;
  try {
    process = HeldFile.at(`/proc/${pid}`);
    const groups = await readFile(process.child('cgroup'), 'utf8');
    if (!groups.includes(containerId))
      throw new Error(`process ${pid} does not belong to the container`);
    return RootedFs.at(`${process.path}/root`);
  } catch (error) {
    const message = `container ${containerId} is not running`;
    throw new SwarmError('SWM_CONFLICT', message, { cause: error });
  } finally {
    process?.close();
  }
}

/**
 * The same file system to look at only, which may be mounted while a container has it: its writable
 * layer becomes the topmost of those that are read.
 */
export function readOnlyMounts(mounts: readonly Mount[]): Mount[] {
  return mountsOfLayers(layersOf(mounts));
}

/** What is below a container's own layer; undefined when there is nothing. */
export function parentMounts(mounts: readonly Mount[]): Mount[] | undefined {
  const [, ...lower] = layersOf(mounts);
  return lower.length > 0 ? mountsOfLayers(lower) : undefined;
}

/**
 * A root file system that is at no place, so that nobody else sees it and nothing is left when the
 * daemon dies: it ends when it is closed. `target` is made for the moment that it takes.
 */
export function openRootfs(mounts: readonly Mount[], target: string): RootedFs {
  mountRootfs(mounts, target);
  try {
    return RootedFs.at(target);
  } finally {
    unmountRootfs(target);
  }
}

/** Makes `target` and mounts a root file system there. */
export function mountRootfs(mounts: readonly Mount[], target: string): void {
  mkdirSync(target, { recursive: true });
  try {
    for (const one of mounts) mountOne(one, target);
  } catch (error) {
    rmdirSync(target);
    throw error;
  }
}

/** With all that was mounted inside of it. */
export function unmountRootfs(target: string): void {
  unmount(target);
  rmdirSync(target);
}

/**
 * Bind-mounts `source` at `target`, by default with its submounts. `mounted` finds the new mount
 * by its name. Were it not private, what is unmounted there would be unmounted at `source` as well.
 */
export function bindMount(
  source: string,
  target: string,
  mounted: () => HeldFile,
  { readOnly = false, recursive = true } = {},
): void {
  mount(source, target, '', MountFlag.bind | (recursive ? MountFlag.recursive : 0), '');
  const top = mounted();
  try {
    mount('', top.path, '', MountFlag.private | MountFlag.recursive, '');
    if (readOnly && !makeTreeReadOnly(top.fd)) makeReadOnly(top);
  } finally {
    top.close();
  }
}

/** The mount whose topmost directory or file `top` is; not those below it. */
export function makeReadOnly(top: HeldFile): void {
  mount('', top.path, '', MountFlag.bind | MountFlag.remount | MountFlag.readOnly, '');
}

/** What a daemon that was killed had mounted below `dir`: whoever removes `dir` would go into it. */
export function unmountBelow(dir: string): void {
  const places = mountedPaths().filter((place) => place.startsWith(`${realpathSync(dir)}/`));
  for (const place of places.reverse()) unmount(place);
}

/** The directory of a container's own layer. */
export function upperLayer(mounts: readonly Mount[]): string | undefined {
  return layersOf(mounts)[0];
}

/** Directories from the upper to the lowest. */
function layersOf(mounts: readonly Mount[]): string[] {
  return mounts.flatMap((one) => {
    if (one.type === 'bind') return [one.source];
    const option = (name: string) =>
      one.options.find((text) => text.startsWith(`${name}=`))?.slice(name.length + 1);
    const upper = option('upperdir');
    return [...(upper ? [upper] : []), ...(option('lowerdir')?.split(':') ?? [])];
  });
}

function mountsOfLayers(layers: readonly string[]): Mount[] {
  const [only] = layers;
  if (layers.length === 1 && only) {
    return [{ type: 'bind', source: only, target: '', options: ['rbind', 'ro'] }];
  }
  const options = ['ro', `lowerdir=${layers.join(':')}`];
  return [{ type: 'overlay', source: 'overlay', target: '', options }];
}

const FLAGS: Readonly<Record<string, number>> = {
  ro: MountFlag.readOnly,
  bind: MountFlag.bind,
  rbind: MountFlag.bind | MountFlag.recursive,
  nosuid: MountFlag.noSuid,
  nodev: MountFlag.noDev,
  noexec: MountFlag.noExec,
};

function mountOne(one: Mount, target: string): void {
  const flags = one.options.reduce((sum, option) => sum | (FLAGS[option] ?? 0), 0);
  const layers: HeldFile[] = [];
  try {
    const data = one.options
      .filter((option) => !(option in FLAGS) && option !== 'rw')
      .map((option) => withShortPaths(option, layers));
    mount(one.source, target, one.type, flags, data.join(','));
  } finally {
    for (const layer of layers) layer.close();
  }
}

/** All options have to fit into a page, which the paths of fifty layers do not. */
function withShortPaths(option: string, held: HeldFile[]): string {
  const [, list] = /^lowerdir=(.*)$/s.exec(option) ?? [];
  if (list === undefined) return option;
  const layers = list.split(':').map((path) => HeldFile.at(path));
  held.push(...layers);
  return `lowerdir=${layers.map(({ path }) => path).join(':')}`;
}
