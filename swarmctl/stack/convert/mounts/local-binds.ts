/** Bind mounts of project files, which exist on the client but not on the nodes. */

import { basename, posix, resolve } from 'node:path';
import type { Mount } from '../../../../common/api/docker/service-spec.ts';
import { compact } from '../../../../common/base/compact.ts';
import { errorMessage, invalid, isSwarmError } from '../../../../common/base/errors.ts';
import { SEED_LABEL } from '../../../../common/data/volume-policy.ts';
import { isWithin, relativePosix } from '../../../base/platform/paths.ts';
import type { FileMount } from '../files.ts';
import {
  addContent,
  hiddenPaths,
  isPartOf,
  isPlaceholder,
  type LocalFile,
  objectName,
  shownPath,
  walk,
} from '../local-files.ts';
import { type StackScope, stackLabels } from '../scope.ts';
import type { MigratedMount } from '../types.ts';
import {
  type BindScope,
  hasVolumeOf,
  hasWritableTmpfs,
  isInImage,
  mayCreate,
  mountsOf,
} from './bind-layout.ts';
import { checkDatabases, withImportAdvice } from './local-data.ts';
import { ownerSeed, pathInVolume, seedFiles, seedReferences } from './seeds.ts';

export interface Mounted {
  readonly mounts?: readonly Mount[];
  readonly copies?: readonly FileMount[];
}

/**
 * The replacement of a relative bind mount: volumes, copies of the files, or nothing. `targets` are
 * those of all the container's mounts.
 */
export function convertLocalBind(scope: BindScope, targets: readonly string[]): Mounted {
  return withImportAdvice(scope, () => replacementOf(scope, targets));
}

function replacementOf(scope: BindScope, targets: readonly string[]): Mounted {
  const { stack, layout, bind, report } = scope;
  const source = resolve(bind.source ?? '');
  const shown = shownPath(stack, source);
  if (isInImage(scope, source)) {
    report.warn(`not mounted: the image is built from ${shown}, so deploy again after a change`);
    return {};
  }
  const root = layout.roots.findLast((one) =>
    maySeed(scope, one) ? isPartOf(stack, source, one) : source === one,
  );
  if (root !== source) checkSource(scope, source);
  const hidden = hiddenPaths(source, bind.target, targets);
  const inner = innerRoots(scope, source, hidden);
  const parts = [
    root ? inVolume(scope, root, source) : copied(scope, source, [...hidden, ...inner]),
    ...inner.map((path) => {
      const target = posix.join(bind.target, relativePosix(source, path));
      return inVolume({ ...scope, bind: { ...bind, target } }, path, path);
    }),
  ];
  return {
    mounts: parts.flatMap(({ mounts = [] }) => mounts),
    copies: parts.flatMap(({ copies = [] }) => copies),
  };
}

function checkSource({ stack, bind }: BindScope, source: string): void {
  const info = stack.files.stat(source);
  const shown = shownPath(stack, source);
  if (!info && !mayCreate(bind))
    throw invalid(`${shown} does not exist`, 'Create it, or use a named volume.');
  if (info?.kind === 'other')
    throw invalid(
      `${shown} is not a regular file`,
      'Use the absolute path that it has on the nodes.',
    );
}

function maySeed({ stack, layout }: BindScope, root: string): boolean {
  return !stack.hasOlderNodes || layout.deployed.get(objectName(stack, root))?.isSeeded === true;
}

/** The volumes below `source`, which the container must see as well. */
function innerRoots(scope: BindScope, source: string, hidden: readonly string[]): string[] {
  const { stack, layout, deployed, name } = scope;
  const below = layout.roots.filter(
    (root) =>
      root !== source && isWithin(root, source) && !hidden.some((one) => isWithin(root, one)),
  );
  const mounted = mountsOf(deployed);
  return below.filter((root) => {
    const volume = objectName(stack, root);
    const target = posix.join(scope.bind.target, relativePosix(source, root));
    if (mounted.some(({ Source, Target }) => Source === volume && Target === target)) return true;
    if (layout.deployed.get(volume)?.isSeeded !== false) return true;
    if (!layout.binds.some((one) => one.source === root && one.needsVolume)) return false;
    // 0.2.0 did not mount inner volumes, and an unchanged file must restart nothing.
    if (!deployed || stack.replaced?.has(name)) return true;
    stack.deferred.add(name);
    return false;
  });
}

function inVolume(scope: BindScope, root: string, source: string): Mounted {
  const { stack, bind, report } = scope;
  const mount = volumeMount(scope, root);
  const shown = shownPath(stack, source);
  const info = stack.files.stat(root);
  if (!info && isFileVolume(scope, root))
    throw invalid(
      `${shown} does not exist`,
      'Create it as an empty file: the volume keeps its content.',
    );
  const subpath = pathInVolume(root, source, info?.kind === 'file');
  const copies = maySeed(scope, root) ? seedOf(scope, root, subpath) : [];
  const Subpath = subpath || undefined;
  // Once the volume is deployed, it has the data and the file is right as it is.
  const isNews = !bind.read_only && !hasVolumeOf(scope, root);
  // Nodes expand templates in labels.
  const Labels = stackLabels(stack, {
    [SEED_LABEL]: shownPath(stack, root).replaceAll('{{', '{{"{{"}}'),
  });
  if (copies.length === 0) {
    if (isNews)
      report.warn(
        info
          ? `the volume ${mount.Source} is mounted in place of ${shown}`
          : `${shown} does not exist, so the volume ${mount.Source} is mounted in its place`,
      );
    const owner = bind.read_only || subpath || stack.hasOlderNodes ? [] : ownerSeed(scope, root);
    if (owner.length > 0)
      return { mounts: [{ ...mount, VolumeOptions: { Labels } }], copies: owner };
    return { mounts: [{ ...mount, VolumeOptions: compact({ ...mount.VolumeOptions, Subpath }) }] };
  }
  if (isNews)
    report.warn(
      `${shown} is copied into the volume ${mount.Source}, which keeps what tasks write; add :ro if tasks only read it`,
    );
  // A bind mount hides the image's files.
  return {
    mounts: [{ ...mount, VolumeOptions: compact({ NoCopy: true, Labels, Subpath }) }],
    copies,
  };
}

function isFileVolume({ stack, deployed, bind }: BindScope, root: string): boolean {
  if (resolve(bind.source ?? '') !== root) return false;
  return mountsOf(deployed).some(
    ({ Source, Target, VolumeOptions }) =>
      Source === objectName(stack, root) &&
      Target === bind.target &&
      VolumeOptions?.Subpath === basename(root),
  );
}

/** Empty if the volume is mounted as it is. */
function seedOf(scope: BindScope, root: string, subpath: string): FileMount[] {
  const { stack, layout, report } = scope;
  const volume = objectName(stack, root);
  const deployed = layout.deployed.get(volume);
  try {
    const files = seedFiles(stack, layout, root, report);
    if (!deployed?.isSeeded) checkDatabases(scope, files);
    const hasFiles = files.some((file) => file.info.kind === 'file' && !isPlaceholder(file));
    const hasDirectories = files.length > 1;
    // An emptied directory removes its files from the volume, but a missing one does not.
    const isNeeded = deployed?.isSeeded
      ? hasDirectories || stack.files.stat(root)
      : hasFiles || subpath || (hasDirectories && !deployed);
    return isNeeded ? seedReferences(scope, root, files, subpath) : [];
  } catch (error) {
    if (!deployed || !(isSwarmError(error) || (error as NodeJS.ErrnoException).syscall))
      throw error;
    if (deployed.isSeeded) {
      const hint = `Remove those files, or keep the data without updates: mount a named volume with \`name: ${volume}\`.`;
      throw invalid(errorMessage(error), hint);
    }
    // The directory was deployed empty, so these files are probably the data of a local run.
    report.warn(`no files are copied: ${errorMessage(error)}`);
    return [];
  }
}

function copied(scope: BindScope, source: string, hidden: readonly string[]): Mounted {
  const { stack, layout, bind, report } = scope;
  const shown = shownPath(stack, source);
  const info = stack.files.stat(source);
  const found = info
    ? walk(stack, { path: source, info }, (path) => !hidden.includes(path), report)
    : [];
  const files = found.filter((file) => file.info.kind === 'file');
  if (!bind.read_only && !scope.deployed) checkDatabases(scope, files);
  const copies = () =>
    files.map((file) =>
      copyOf(stack, file, posix.join(bind.target, relativePosix(source, file.path))),
    );
  if (info?.kind === 'file') {
    if (info.size === 0 && !bind.read_only) {
      const hint = 'Upgrade all nodes, mount a named volume on its directory, or add :ro.';
      throw invalid(`${shown} is empty and writable, but older nodes get read-only copies`, hint);
    }
    if (!bind.read_only)
      report.warn(
        `tasks get a read-only copy of ${shown}: add :ro or, to write to it, mount its directory`,
      );
    return { copies: copies() };
  }
  const hasMigratedInside = scope.service.volumes?.some(
    ({ copy, target }: MigratedMount) => copy && isWithin(target, bind.target),
  );
  const needsMountPoints =
    bind.read_only && (hasMigratedInside || hidden.some((path) => layout.roots.includes(path)));
  if (files.every(isPlaceholder) && !needsMountPoints) {
    const mount = volumeMount(scope, source);
    // A missing read-only directory is probably a typo.
    if (bind.read_only ? !info : !hasVolumeOf(scope, source))
      report.warn(
        `${shown} ${info ? 'is empty' : 'does not exist'}, so the volume ${mount.Source} is mounted in its place`,
      );
    return { mounts: [mount] };
  }
  if (!bind.read_only && !stack.hasOlderNodes) stack.deferred.add(scope.name);
  const until = `${stack.hasOlderNodes ? 'all nodes are upgraded and ' : ''}a deploy replaces the tasks`;
  if (!bind.read_only)
    report.warn(
      `tasks get read-only copies of the files in ${shown}; new files are lost with the task, until ${until}`,
    );
  // The mode also tells a later deploy that the bind was read-only.
  const TmpfsOptions =
    bind.read_only && !hasWritableTmpfs(scope, bind) ? { Mode: 0o755 } : undefined;
  // The tmpfs hides the image's own files in that directory, as the bind mount would.
  return {
    copies: copies(),
    mounts: [compact<Mount>({ Type: 'tmpfs', Target: bind.target, TmpfsOptions })],
  };
}

function volumeMount({ stack, bind }: BindScope, root: string): Mount {
  return compact<Mount>({
    Type: 'volume',
    Source: objectName(stack, root),
    Target: bind.target,
    ReadOnly: bind.read_only || undefined,
    VolumeOptions: { Labels: stackLabels(stack) },
  });
}

function copyOf(stack: StackScope, file: LocalFile, target: string): FileMount {
  const { info } = file;
  // The owner matters only for a private file. Otherwise a deploy by another user would restart tasks.
  const { uid, gid } = info.mode & 0o004 ? { uid: 0, gid: 0 } : info;
  return {
    ...addContent(stack, file),
    file: { Name: target, UID: `${uid}`, GID: `${gid}`, Mode: info.mode },
  };
}
