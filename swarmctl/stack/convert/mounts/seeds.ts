/** The files that nodes write into the volume of a relative bind mount. */
import { basename, dirname } from 'node:path';
import { DIRECTORY_BIT, isInSubpath, seedTarget } from '../../../../common/data/volume-seed.ts';
import type { FileInfo } from '../../../base/disk-files.ts';
import { isWithin, relativePosix } from '../../../base/platform/paths.ts';
import { type FileMount, payload } from '../files.ts';
import {
  addContent,
  isPartOf,
  isPlaceholder,
  type LocalFile,
  objectName,
  walk,
} from '../local-files.ts';
import type { Report } from '../report.ts';
import { type ServiceScope, type StackScope, stackLabels } from '../scope.ts';
import { nameForPath } from '../values.ts';
import { type BindLayout, hasVolumeOf } from './bind-layout.ts';

const NEW_DIRECTORY: FileInfo = {
  kind: 'directory',
  realPath: '',
  size: 0,
  mode: 0o755,
  uid: 0,
  gid: 0,
};

/** The same for all services, or each would remove the files that only another one sees. */
export function seedFiles(
  stack: StackScope,
  { binds, roots }: BindLayout,
  root: string,
  report: Report,
): LocalFile[] {
  const inner = roots.filter((other) => other !== root && isWithin(other, root));
  const isVisible = (path: string) =>
    binds.some(
      ({ source, hidden }) =>
        isWithin(source, path) ||
        (isWithin(path, source) && !hidden.some((one) => isWithin(path, one))),
    );
  const info = stack.files.stat(root);
  const includes = (path: string) => !inner.includes(path) && isVisible(path);
  const found = info ? walk(stack, { path: root, info }, includes, report) : [];
  // Programs such as initdb need their directory empty.
  const filled = new Set(
    found.filter((file) => !isPlaceholder(file)).map(({ path }) => dirname(path)),
  );
  const files = new Map(
    found
      .filter(({ path }) => path === root || filled.has(dirname(path)))
      .map((file) => [file.path, file]),
  );
  // Subpaths must exist, and so must the mount points in a volume that is mounted read-only.
  const hidden = binds
    .flatMap((bind) => bind.hidden)
    .filter((path) => files.has(dirname(path)) && stack.files.stat(path));
  const subpaths = binds.map(({ source }) => source).filter((path) => isPartOf(stack, path, root));
  for (const needed of [...inner, ...subpaths, ...hidden]) {
    if (inner.some((other) => isWithin(dirname(needed), other))) continue;
    for (let path = needed; isWithin(path, root) && !files.has(path); path = dirname(path)) {
      files.set(path, { path, info: { ...(stack.files.stat(path) ?? NEW_DIRECTORY), size: 0 } });
    }
  }
  return [...files.values()];
}

/** Where `path` is in the volume of `root`. The volume of a single file holds it under its name. */
export function pathInVolume(root: string, path: string, isFile: boolean): string {
  return relativePosix(root, path) || (isFile ? basename(path) : '');
}

/** Only the files in `subpath` and its parents, so that changes to others do not restart the service. */
export function seedReferences(
  { stack, deployed }: ServiceScope,
  root: string,
  files: readonly LocalFile[],
  subpath: string,
): FileMount[] {
  const { Configs = [], Secrets = [] } = deployed?.TaskTemplate.ContainerSpec ?? {};
  const current = new Map([...Configs, ...Secrets].map(({ File }) => [File?.Name, File]));
  const volume = objectName(stack, root);
  return files.flatMap((file) => {
    const { kind, size, mode, uid, gid } = file.info;
    const isFile = kind !== 'directory';
    const path = pathInVolume(root, file.path, isFile);
    if (!isInSubpath(path, subpath) && !isInSubpath(subpath, path)) return [];
    const Name = seedTarget(volume, path);
    // An owner applies only to a new file, so a deploy by another user need not restart tasks.
    const { UID, GID } = current.get(Name) ?? { UID: `${uid}`, GID: `${gid}` };
    const content = isFile && size > 0 ? addContent(stack, file) : addEmptyConfig(stack);
    return [{ ...content, file: { Name, UID, GID, Mode: isFile ? mode : mode | DIRECTORY_BIT } }];
  });
}

/** The seed of an empty directory: its owner and mode, if they let a user other than root write. */
export function ownerSeed(scope: ServiceScope, root: string): FileMount[] {
  const { stack, deployed, name } = scope;
  const info = stack.files.stat(root);
  const target = seedTarget(objectName(stack, root));
  const { Configs = [], Mounts = [] } = deployed?.TaskTemplate.ContainerSpec ?? {};
  // A missing directory must not remove the files that it has seeded.
  if (Mounts.some((one) => one.Source === objectName(stack, root) && one.VolumeOptions?.NoCopy))
    return [];
  const current = Configs.find(({ File }) => File?.Name === target)?.File;
  // The deployed seed stays, so that a deploy from another checkout restarts nothing.
  if (current) return [{ ...addEmptyConfig(stack), file: current }];
  if (info?.kind !== 'directory' || (info.uid === 0 && !(info.mode & 0o022))) return [];
  if (hasVolumeOf(scope, root) && !stack.replaced?.has(name)) {
    stack.deferred.add(name);
    return [];
  }
  return seedReferences(scope, root, [{ path: root, info }], '');
}

/** Directories and empty files share one config. No project path is absolute, so its name is free. */
function addEmptyConfig(stack: StackScope): Omit<FileMount, 'file'> {
  const name = nameForPath(stack.project.name, '/empty');
  stack.configs.set(name, { Name: name, Labels: stackLabels(stack), ...payload(Buffer.alloc(0)) });
  return { kind: 'configs', name };
}
