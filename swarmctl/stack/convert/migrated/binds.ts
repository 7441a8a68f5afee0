/** Replaces migrated bind mounts before the conversion, which therefore never reads their local files. */

import { posix } from 'node:path';
import { groupBy } from '../../../../common/base/group-by.ts';
import {
  contains,
  isCopy,
  nestedBinds,
  replacementOf,
} from '../../../../common/stacks/migrated-mounts.ts';
import type {
  BindCopy,
  MigratedBind,
  MigrationRecord,
} from '../../../../common/stacks/migration-record.ts';
import type * as Compose from '../../../compose/project.ts';
import { mountTargets } from '../mounts/bind-layout.ts';
import type { ServiceScope, StackScope } from '../scope.ts';
import type { MigratedMount } from '../types.ts';
import { type CopyUse, overridesCopy, yieldsToProject } from './local-edits.ts';
import { allScopes, bindsOf, mapServices } from './project.ts';
import { sourcePaths } from './source-paths.ts';

interface Match extends CopyUse {
  readonly to: MigratedBind['to'] | undefined;
  /** It has a copy, but gets the project's files. */
  readonly isFromProject?: boolean;
}

export function withMigratedBinds(stack: StackScope): StackScope {
  const { loaded, migration: record } = stack;
  if (!record) return stack;
  const fromProject = (match: Match): Match => ({ ...match, to: undefined, isFromProject: true });
  const matches = matchBinds(loaded, record, allScopes(stack)).map((match) =>
    match.to && isCopy(match.to) && overridesCopy(record, match) ? fromProject(match) : match,
  );
  const volumeOf = ({ to }: Pick<Match, 'to'>) => (to && isCopy(to) ? to.volume : '');
  const edited = new Set<string>();
  for (const [volume, uses] of groupBy(matches, volumeOf))
    if (volume && yieldsToProject(record, uses[0]?.to as BindCopy, uses)) edited.add(volume);
  const remaining = {
    ...record,
    binds: record.binds.filter((bind) => !edited.has(volumeOf(bind))),
  };
  const kept = matches.map((match) => (edited.has(volumeOf(match)) ? fromProject(match) : match));
  return mapServices(stack, (scope) =>
    replaceBinds(
      scope,
      remaining,
      kept.filter((match) => match.scope.key === scope.key),
    ),
  );
}

function matchBinds(
  loaded: Compose.LoadedProject,
  record: MigrationRecord,
  scopes: readonly ServiceScope[],
): Match[] {
  const binds = scopes.flatMap(bindsOf);
  const pathsOf = sourcePaths(loaded, binds, record);
  const matches = binds.map((bind) => {
    const { scope, mount } = bind;
    const candidates = pathsOf(bind).map((path) => ({
      scope,
      mount,
      path,
      to: replacementOf(record, scope.name, path),
    }));
    return candidates.find(({ to }) => to) ?? (candidates[0] as Match);
  });
  return matches.map((match) =>
    match.to || !match.mount.relative ? match : inHostPath(match, matches),
  );
}

/** A new bind below a project directory that stayed on the host must see the same files. */
function inHostPath(match: Match, all: readonly Match[]): Match {
  for (const { mount, path, to } of all) {
    if (to && !isCopy(to) && mount.relative && contains(path, match.path))
      return {
        ...match,
        to: { hostPath: posix.join(to.hostPath, posix.relative(path, match.path)) },
      };
  }
  return match;
}

function replaceBinds(
  scope: ServiceScope,
  record: MigrationRecord,
  matches: readonly Match[],
): Compose.Service {
  const { volumes } = scope.service;
  if (!volumes) return scope.service;
  const declared = volumes.map((mount): MigratedMount => {
    const { to, path = '', isFromProject } = matches.find((match) => match.mount === mount) ?? {};
    if (!to) return isFromProject ? { ...mount, relative: true } : mount;
    return {
      ...mount,
      relative: false,
      ...(isCopy(to) ? { source: path, copy: to } : { source: to.hostPath }),
    };
  });
  const targets = mountTargets(scope, volumes);
  const nested = matches
    .filter(({ to, mount, isFromProject }) => (to ? isCopy(to) : mount.relative || isFromProject))
    .flatMap(({ path, mount }) =>
      nestedBinds(
        record,
        scope.name,
        { source: path, target: mount.target, readOnly: mount.read_only },
        targets,
      ),
    )
    .map(
      ({ readOnly = false, ...bind }): MigratedMount => ({
        ...bind,
        type: 'bind',
        read_only: readOnly,
      }),
    );
  return { ...scope.service, volumes: [...declared, ...nested] };
}
