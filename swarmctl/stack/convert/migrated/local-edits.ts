/** Decides between a migrated copy and the project's files, when they differ. */

import { basename, dirname, join, posix, resolve } from 'node:path';
import { shellWord } from '../../../../common/base/text.ts';
import { copiesBelow, hasProjectFiles } from '../../../../common/stacks/migrated-mounts.ts';
import {
  type BindCopy,
  filesDigest,
  type MigrationRecord,
} from '../../../../common/stacks/migration-record.ts';
import type { FileAccess } from '../../../base/disk-files.ts';
import { isWithin } from '../../../base/platform/paths.ts';
import type * as Compose from '../../../compose/project.ts';
import { PLACEHOLDER, shownPath } from '../local-files.ts';
import { readTree } from '../mounts/local-digest.ts';
import type { ServiceScope } from '../scope.ts';

export interface CopyUse {
  readonly scope: ServiceScope;
  readonly mount: Compose.Mount;
  /** The bind's path at the source. */
  readonly path: string;
}

/** Whether the copy is configuration that the project has changed. Warns of changes that have no effect. */
export function yieldsToProject(
  record: MigrationRecord,
  copy: BindCopy,
  uses: readonly CopyUse[],
): boolean {
  const use = uses.find(({ mount }) => !mount.read_only) ?? uses[0];
  if (!use) return false;
  const isReadOnly = uses.every((one) => isInProject(one) && one.mount.read_only);
  if (isReadOnly && uses.some(({ scope, mount }) => hasProjectFiles(scope.deployed, mount.target)))
    return true;
  const root = resolve(use.mount.source ?? '', posix.relative(use.path, copy.root));
  const skipped = copiesBelow(record, copy.root).map((inner) =>
    posix.relative(copy.root, inner.root),
  );
  const tree = readTree(use.scope.stack.files, root, skipped);
  // Files that are too large to compare may differ.
  const differs = tree
    ? [...tree.keys()].some((name) => !PLACEHOLDER.test(posix.basename(name))) &&
      filesDigest(tree) !== copy.digest
    : isReadable(use.scope.stack.files, root);
  // A copy is named after its writer's stack, which may be another one.
  const isForeign = copy.isWritten && !copy.volume.startsWith(`${use.scope.stack.project.name}_`);
  const isSmall = Boolean(tree && copy.digest);
  if (differs && isReadOnly && isSmall && !isForeign) return true;
  const ignored = uses.find(isBuildContext) ?? (differs ? use : undefined);
  if (ignored) warnOfIgnored(ignored, copy, remedy(ignored, copy, root, isSmall));
  return false;
}

/** A new read-only bind that repeats part of another one can only mean the project's files. */
export function overridesCopy({ binds }: MigrationRecord, use: CopyUse): boolean {
  const { scope, mount } = use;
  if (
    !mount.read_only ||
    !isInProject(use) ||
    binds.some(({ target, source }) => target === mount.target && source === use.path)
  )
    return false;
  return (scope.service.volumes ?? []).some(
    ({ type, source = '', target }) =>
      type === 'bind' &&
      target !== mount.target &&
      isWithin(mount.target, target) &&
      resolve(source, posix.relative(target, mount.target)) === resolve(mount.source ?? ''),
  );
}

/** Also `$PWD/conf`, and the absolute path of the same files. */
function isInProject({ scope, mount }: CopyUse): boolean {
  return mount.relative === true || isWithin(mount.source ?? '', scope.stack.loaded.directory);
}

function isReadable(files: FileAccess, path: string): boolean {
  try {
    const kind = files.stat(path)?.kind;
    return kind === 'file' || (kind === 'directory' && files.list(path).length > 0);
  } catch {
    return false;
  }
}

function isBuildContext({ scope: { service }, mount }: CopyUse): boolean {
  return (
    service.build !== undefined && resolve(service.build.context) === resolve(mount.source ?? '')
  );
}

function warnOfIgnored(use: CopyUse, copy: BindCopy, advice: string): void {
  const { scope, mount } = use;
  if (!Object.hasOwn(scope.stack.project.services, scope.key)) return;
  const shown = isInProject(use) ? shownPath(scope.stack, mount.source ?? '') : mount.source;
  scope.report
    .at('volumes', scope.service.volumes?.indexOf(mount) ?? 0)
    .warn(
      `changes in ${shown} do not reach the tasks, which mount the migrated volume ${copy.volume}: ${advice}`,
    );
}

/** Never overwrites a written volume: the local files include its outdated data. */
function remedy(use: CopyUse, copy: BindCopy, root: string, isSmall: boolean): string {
  const { scope, mount } = use;
  if (isBuildContext(use)) return 'remove this mount to run the code in the image';
  if (!copy.isWritten && mount.read_only) {
    const operands = copy.isFile ? [dirname(root), `./${basename(root)}`] : [root, '.'];
    return `to replace its files, run: tar -cf - -C ${operands.map(shellWord).join(' ')} | swarmctl volume import --force --stop ${copy.volume}`;
  }
  if (!isInProject(use)) return 'mount configuration from the project, with :ro';
  if (copy.isFile) return isSmall ? 'add :ro if it is configuration' : 'that has the current data';
  const own = `${shownPath(scope.stack, join(mount.source ?? '', 'FILE'))}:${posix.join(mount.target, 'FILE')}:ro`;
  return `${isSmall ? 'add :ro if no task writes there, or ' : ''}give each configuration file its own mount, "${own}"`;
}
