// A series is the versions of a secret or config. They all have one owner.

import {
  type NamedFile,
  ownersVersions,
  versionOf,
  versionsOf,
} from '../../common/workloads/file-versions.ts';
import type { Config } from '../../proto/gen/swarm/objects.ts';
import type { FileKind, ReadTx } from '../store/types.ts';
import { createdAt } from './meta.ts';
import { owningStack, stacksUsing } from './owners.ts';
import { resolveObject } from './resolve.ts';

/** The versions of the series `base`, newest first. */
export function storedVersions(tx: ReadTx, kind: FileKind, base: string): Config[] {
  const versions = labelledVersions(tx, kind, base);
  if (versions.length === 0) return versions;
  return ownersVersions(base, versions, (file) => ({
    name: namedFile(file).name,
    stack: owningStack('config', file),
    isDetached: file.owner?.isDetached,
    createdAt: createdAt(file),
  }));
}

/** The series that `file` is a version of, or `file` alone. */
export function seriesOf(tx: ReadTx, kind: FileKind, file: Config): Config[] {
  const versions = storedVersions(tx, kind, versionIn(file).base);
  return versions.some(({ id }) => id === file.id) ? versions : [file];
}

/** `reference` is a series' name, or the name or ID of any version. Throws SWM_NOT_FOUND. */
export function latestVersion(tx: ReadTx, kind: FileKind, reference: string): Config {
  const found = storedVersions(tx, kind, reference)[0] ?? resolveObject(tx, kind, reference);
  return seriesOf(tx, kind, found)[0] ?? found;
}

/** The latest version. A stack that mounts a detached one keeps it until the series gets a newer one. */
export function referencedVersion(
  tx: ReadTx,
  stack: string | undefined,
  kind: FileKind,
  base: string,
): Config | undefined {
  const [latest] = storedVersions(tx, kind, base);
  const isMounted = ({ id }: Config) => stacksUsing(tx, kind, id).has(stack);
  return labelledVersions(tx, kind, base).find(
    (file) => file.id === latest?.id || (createdAt(file) >= createdAt(latest) && isMounted(file)),
  );
}

/** Every object whose name and labels make it a version of `base`, of any owner; newest first. */
export function labelledVersions(tx: ReadTx, kind: FileKind, base: string): Config[] {
  const files = [...tx.find(kind, { name: base }), ...tx.find(kind, { versionOf: base })];
  return files.length === 0 ? files : versionsOf<Config>(base, files, namedFile);
}

export function namedFile({ spec }: Pick<Config, 'spec'>): NamedFile {
  return spec?.annotations ?? { name: '', labels: {} };
}

export function versionIn(file: Pick<Config, 'spec'>): ReturnType<typeof versionOf> {
  return versionOf(namedFile(file));
}
