// Decides which bind mounts are copied into volumes. Binds that see each other's writes share one.

import { posix } from 'node:path';
import { cleanPath, isBindName } from '../../../../common/data/names.ts';
import type { BindCopy } from '../../../../common/stacks/migration-record.ts';
import { isWithin } from '../../../base/platform/paths.ts';
import { nameForPath } from '../../../stack/convert/values.ts';
import { type HostPath, isActive, LABELS, placeKey } from '../model.ts';
import type { Location } from './data-plan.ts';
import { type CopiedBind, type DataUse, isDataPath, isWriting, type Member } from './data-uses.ts';
import { copiesOf, sourceOf } from './origins.ts';
import type { Scope } from './scope.ts';
import { isLeftOut, mountsOf, pathOf } from './workloads.ts';

/** Programs on the host keep these current, so a copy would go stale. */
const HOST_MANAGED = /^\/(var\/lib\/(docker|containerd)|etc\/letsencrypt)(\/|$)/;

/** Whether the files at `path` stay on the host: by the user's choice, now or in an earlier run. */
export function isKeptPath(scope: Scope, path: string): boolean {
  return keptPaths(scope).some((kept) => isWithin(path, kept));
}

/** The members, with their copied binds as local data. `moving` are those that this or an earlier run imports. */
export function withBindCopies(
  scope: Scope,
  members: readonly Member[],
  moving: readonly Member[],
): Member[] {
  const binds = moving.flatMap(({ uses }) => uses).filter(({ mount }) => mount.Type === 'bind');
  const kept = keptPaths(scope);
  const staying = binds.filter(
    (use) => mustStay(scope, use, binds) || kept.some((path) => overlap(use.name, path)),
  );
  const copied = binds.filter(
    (use) => !staying.some((one) => one === use || (isWriting(one) && overlap(one.name, use.name))),
  );
  const written = copied.filter(isWriting).sort((a, b) => a.name.length - b.name.length);
  const roots = written.filter((use) => written.find((one) => contains(one, use)) === use);

  const resolve = (use: DataUse): DataUse[] => {
    if (use.mount.Type !== 'bind') return [use];
    const root = roots.find((one) => contains(one, use));
    if (root && !staying.includes(use)) return [inCopyOf(scope, root, use, [])];
    if (isLeftOut(use.workload) && factsOf(scope, use).kind === 'other') return [];
    if (!copied.includes(use)) return [use];
    const inner = roots.filter((one) => contains(use, one));
    const first = copied.find(({ name }) => name === use.name) ?? use;
    return [
      ...(factsOf(scope, use).isInProject
        ? []
        : [inCopyOf(scope, { ...use, workload: first.workload }, use, inner)]),
      ...inner.flatMap((one) => innerUse(scope, use, one) ?? []),
    ];
  };
  return members.map((member) => ({ ...member, uses: member.uses.flatMap(resolve) }));
}

/** A copy parts with whatever else mounts a directory above or below it. */
export function checkOverlaps(scope: Scope, from: Location, { copy, hidden }: CopiedBind): void {
  const { source, target, blockers, notes } = scope;
  for (const volume of target.volumes) {
    const other = sourceOf(scope, volume);
    if (
      other?.nodeId !== from.nodeId ||
      other.name === from.name ||
      !overlap(other.name, from.name)
    )
      continue;
    if (
      volume.Labels?.[LABELS.readOnly] ||
      hidden.includes(posix.relative(from.name, other.name)) ||
      isMountedBelow(scope, other, from, copy)
    )
      continue;
    blockers.add(
      `${from.text} overlaps ${other.text}, whose newer files are in volume ${volume.Name} here. Take that back with --back, then migrate both together, or both with --use-existing PATH.`,
    );
  }
  for (const { Names, Mounts } of (source.engines.get(from.nodeId)?.containers ?? []).filter(
    isActive,
  )) {
    for (const { Type, Source = '', RW } of Mounts ?? []) {
      if (
        Type === 'bind' &&
        RW &&
        Source !== from.name &&
        isDataPath(Source) &&
        isWithin(from.name, Source)
      )
        notes.add(
          `container ${Names[0]?.slice(1)} can write to ${from.text} through ${Source}, and the copy will lack its later writes.`,
        );
    }
  }
}

/** A written file is not hidden from the read-only copy around it, but is mounted over it. */
function isMountedBelow(
  { source }: Scope,
  inner: Location,
  outer: Location,
  { isWritten }: BindCopy,
): boolean {
  return (
    !isWritten &&
    isWithin(inner.name, outer.name) &&
    source.paths?.get(placeKey(inner))?.kind === 'file'
  );
}

const overlap = (a: string, b: string): boolean => isWithin(a, b) || isWithin(b, a);

function contains(outer: DataUse, inner: DataUse): boolean {
  return outer.nodeId === inner.nodeId && isWithin(inner.name, outer.name);
}

function factsOf({ source }: Scope, use: DataUse): HostPath {
  return source.paths?.get(placeKey(use)) ?? { kind: 'directory' };
}

function keptPaths(scope: Scope): string[] {
  const { source, target, choices } = scope;
  const earlier = target.services
    .filter(({ Spec }) => source.services.some((one) => one.Spec.Name === Spec.Name))
    .flatMap(({ Spec }) => mountsOf(Spec))
    .flatMap(({ Type, Source = '' }) => (Type === 'bind' && isDataPath(Source) ? Source : []));
  return [...choices.useExisting.filter(isBindName), ...earlier].map(cleanPath);
}

function mustStay(scope: Scope, use: DataUse, binds: readonly DataUse[]): boolean {
  const { mount, name, nodeId } = use;
  // One path on several nodes may be shared storage, which copies would split.
  const mayBeShared =
    isWriting(use) && binds.some((one) => one.nodeId !== nodeId && isWithin(one.name, name));
  return (
    mayBeShared ||
    HOST_MANAGED.test(name) ||
    /shared|slave/.test(mount.BindOptions?.Propagation ?? '') ||
    cleanPath(mount.Source ?? '') !== name ||
    factsOf(scope, use).kind === 'other'
  );
}

function inCopyOf(scope: Scope, root: DataUse, use: DataUse, inner: readonly DataUse[]): DataUse {
  const { kind, digest } = factsOf(scope, root);
  const directory = scope.source.project?.directory;
  // The prefix keeps the name apart from that of a seeded volume of the same path.
  const shown =
    directory && isWithin(root.name, directory)
      ? `./${posix.relative(directory, root.name)}`
      : root.name;
  // Another stack may have brought the same path.
  const volume =
    copiesOf(scope, root)[0]?.Name ?? nameForPath(root.workload.stack ?? root.workload.name, shown);
  const copy = {
    volume,
    root: root.name,
    isFile: kind === 'file',
    isWritten: isWriting(root),
    digest,
  };
  const hidden = inner
    .filter((one) => factsOf(scope, one).kind === 'directory')
    .map(({ name }) => posix.relative(root.name, name));
  return { ...use, kind: 'local', name: root.name, bind: { copy, hidden } };
}

/** The mount through which a read-only bind keeps seeing what others write below it. */
function innerUse(scope: Scope, outer: DataUse, root: DataUse): DataUse | undefined {
  const base = pathOf(outer.mount);
  const Target = posix.join(base, posix.relative(outer.name, root.name));
  const deeper = mountsOf(outer.workload.spec)
    .map(pathOf)
    .filter((path) => path !== base && isWithin(path, base));
  if (deeper.some((path) => isWithin(Target, path))) return undefined;
  const mount = { Type: 'bind', Source: root.name, Target, ReadOnly: true };
  return inCopyOf(scope, root, { ...outer, mount }, []);
}
