/** Decides between a migrated copy and the project's files, when they differ. */

import { posix, resolve } from 'node:path';
import { copiesBelow, hasProjectFiles } from '../../../../common/stacks/migrated-mounts.ts';
import {
  type BindCopy,
  filesDigest,
  type MigrationRecord,
} from '../../../../common/stacks/migration-record.ts';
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
  const relative = uses.filter(({ mount }) => mount.relative);
  const use = relative.find(({ mount }) => !mount.read_only) ?? relative[0];
  if (!use) return false;
  const isReadOnly = uses.every(({ mount }) => mount.relative && mount.read_only);
  if (isReadOnly && uses.some(({ scope, mount }) => hasProjectFiles(scope.deployed, mount.target)))
    return true;
  const root = resolve(use.mount.source ?? '', posix.relative(use.path, copy.root));
  const skipped = copiesBelow(record, copy.root).map((inner) =>
    posix.relative(copy.root, inner.root),
  );
  const tree = readTree(use.scope.stack.files, root, skipped);
  const differs =
    tree !== undefined &&
    [...tree.keys()].some((name) => !PLACEHOLDER.test(posix.basename(name))) &&
    filesDigest(tree) !== copy.digest;
  // A copy is named after its writer's stack, which may be another one.
  const isForeign = copy.isWritten && !copy.volume.startsWith(`${use.scope.stack.project.name}_`);
  if (differs && isReadOnly && copy.digest && !isForeign) return true;
  const ignored = relative.find(isBuildContext) ?? (differs ? use : undefined);
  if (ignored) warnOfIgnored(ignored, copy);
  return false;
}

function isBuildContext({ scope: { service }, mount }: CopyUse): boolean {
  return (
    service.build !== undefined && resolve(service.build.context) === resolve(mount.source ?? '')
  );
}

function warnOfIgnored(use: CopyUse, copy: BindCopy): void {
  const { scope, mount } = use;
  if (!Object.hasOwn(scope.stack.project.services, scope.key)) return;
  const shown = shownPath(scope.stack, mount.source ?? '');
  scope.report
    .at('volumes', scope.service.volumes?.indexOf(mount) ?? 0)
    .warn(
      `the project's ${shown} does not reach the tasks, which mount the migrated volume ${copy.volume}: ${remedy(use, copy, shown)}`,
    );
}

function remedy(use: CopyUse, copy: BindCopy, shown: string): string {
  const { scope, mount } = use;
  if (isBuildContext(use)) return 'remove this mount to run the code in the image';
  if (mount.read_only) return 'to deploy these files instead, give them another path';
  const from = copy.isFile ? shown : `${shown.replace(/\/$/, '')}/.`;
  const command = `swarmctl stack cp -p ${scope.stack.project.name} ${from} ${scope.key}:${mount.target}`;
  return `${copy.digest ? 'add :ro if it is configuration, or ' : ''}overwrite the volume's files with "${command}"`;
}
