// The mounts that stand for a migrated stack's bind mounts. All paths are those at the source.

import { posix } from 'node:path';
import type { Mount, ServiceSpec } from '../api/docker/service-spec.ts';
import { STACK_LABEL } from '../api/stacks/stack.ts';
import { compact } from '../base/compact.ts';
import { cleanPath } from '../data/names.ts';
import type { BindCopy, MigratedBind, MigrationRecord } from './migration-record.ts';

export const DOCKER_SOCKETS: readonly string[] = ['/var/run/docker.sock', '/run/docker.sock'];
export const SWARMD_SOCKET = '/run/swarm/swarmd.sock';

export interface SourceBind {
  readonly source: string;
  readonly target: string;
  readonly readOnly?: boolean | undefined;
}

export const isCopy = (to: MigratedBind['to']): to is BindCopy => 'volume' in to;

export const contains = (directory: string, path: string): boolean =>
  `${path}/`.startsWith(directory.replace(/\/?$/, '/'));

export function copyMount(stack: string | undefined, bind: SourceBind, copy: BindCopy): Mount {
  const subpath = copy.isFile ? posix.basename(copy.root) : posix.relative(copy.root, bind.source);
  return compact<Mount>({
    Type: 'volume',
    Source: copy.volume,
    Target: bind.target,
    ReadOnly: bind.readOnly || undefined,
    VolumeOptions: compact({
      // A bind mount hides the image's files.
      NoCopy: true,
      Labels: stack ? { [STACK_LABEL]: stack } : undefined,
      Subpath: subpath || undefined,
    }),
  });
}

/** What stands for `path`. Nodes may have had different files there, so the service's own entry wins. */
export function replacementOf(
  { binds }: MigrationRecord,
  service: string,
  path: string,
): MigratedBind['to'] | undefined {
  const exact = binds.filter(({ source }) => source === path);
  const recorded = exact.find((bind) => bind.service === service) ?? exact[0];
  if (recorded) return recorded.to;
  const outer = binds
    .map(({ to }) => to)
    .filter(isCopy)
    .filter(({ root }) => contains(root, path));
  return outer.sort((a, b) => b.root.length - a.root.length)[0];
}

/** The written copies below `path`, which a copy of `path` lacks. */
export function copiesBelow({ binds }: MigrationRecord, path: string): BindCopy[] {
  const below = binds
    .map(({ to }) => to)
    .filter(isCopy)
    .filter(({ root, isWritten }) => isWritten && root !== path && contains(path, root));
  return [...new Map(below.map((copy) => [copy.root, copy])).values()];
}

/** The binds that show those copies below `outer`, unless a mount at one of `targets` hides them. */
export function nestedBinds(
  record: MigrationRecord,
  service: string,
  outer: SourceBind,
  targets: readonly string[],
): (SourceBind & { readonly copy: BindCopy })[] {
  const deeper = targets.filter((target) => !contains(target, outer.target));
  const isRecorded = (target: string) =>
    record.binds.some((bind) => bind.service === service && bind.target === cleanPath(target));
  // A migrated bind did not see the copies from other nodes.
  const isVisible = (target: string) => isRecorded(target) || !isRecorded(outer.target);
  return copiesBelow(record, outer.source)
    .map((copy) => {
      const target = posix.join(outer.target, posix.relative(outer.source, copy.root));
      return { ...outer, source: copy.root, target, copy };
    })
    .filter(({ target }) => isVisible(target) && !deeper.some((other) => contains(other, target)));
}

/** An import before 0.5.0 kept no record, but its services show whether it mapped the socket. */
export function impliedRecord(deployed: readonly ServiceSpec[]): MigrationRecord | undefined {
  const binds = deployed.flatMap(({ Name: service = '', TaskTemplate }) =>
    (TaskTemplate.ContainerSpec?.Mounts ?? [])
      .filter(({ Source }) => Source === SWARMD_SOCKET)
      .flatMap(({ Target: target = '' }) =>
        DOCKER_SOCKETS.map((source) => ({
          service,
          target,
          source,
          to: { hostPath: SWARMD_SOCKET },
        })),
      ),
  );
  return binds.length > 0 ? { origin: '', binds, services: [] } : undefined;
}

/** Whether a deploy has replaced the copy at `target` with the project's files, so that it is stale. */
export function hasProjectFiles(deployed: ServiceSpec | undefined, target: string): boolean {
  const { Configs = [], Secrets = [], Mounts = [] } = deployed?.TaskTemplate.ContainerSpec ?? {};
  return (
    !Mounts.some(({ Type, Target = '' }) => Type !== 'tmpfs' && cleanPath(Target) === target) &&
    [...Configs, ...Secrets].some(({ File }) => contains(target, File?.Name ?? ''))
  );
}
