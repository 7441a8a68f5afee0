// Secrets and configs are immutable, so new data is stored as a new version under a suffixed name.
import { CLUSTER_LIMITS } from '../limits/cluster.ts';

/** The name that all versions of a secret or config share. */
export const VERSION_OF_LABEL = 'swarm.version.of';
export const VERSION_LABEL = 'swarm.version';

/** Leaves space for the suffix. */
const STEM_LENGTH = CLUSTER_LIMITS.fileName.max - '.v999999'.length;

export interface NamedFile {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
}

/** A secret or config without the labels is version 1 of its own name. */
export function versionOf({ name, labels }: NamedFile): { base: string; version: number } {
  const version = Number(labels[VERSION_LABEL]);
  return {
    base: labels[VERSION_OF_LABEL] || name,
    version: Number.isSafeInteger(version) && version > 0 ? version : 1,
  };
}

/** The prefix of the names of all versions of `base`. */
export function versionPrefix(base: string): string {
  return base.slice(0, STEM_LENGTH);
}

/** The name of a version without its suffix. */
export function withoutVersion(name: string): string {
  return name.replace(/\.v\d+$/, '');
}

/** Whether `nextVersion` could give a later version of `base` this name. */
export function isVersionName(base: string, name: string): boolean {
  const prefix = versionPrefix(base);
  return name.startsWith(prefix) && /^\.v\d+$/.test(name.slice(prefix.length));
}

/**
 * The name and version labels of the first version of `base` after `latest` whose name is free:
 * `base`, `base.v2`, `base.v3`. A counter, since a hash of the data would expose a short password.
 */
export function nextVersion(
  base: string,
  latest: number,
  isTaken: (name: string) => boolean,
): NamedFile {
  for (let version = latest + 1; ; version++) {
    const name = version === 1 ? base : `${versionPrefix(base)}.v${version}`;
    if (isTaken(name)) continue;
    return { name, labels: { [VERSION_OF_LABEL]: base, [VERSION_LABEL]: `${version}` } };
  }
}

/** The versions of `base` among `files`, newest first. */
export function versionsOf<T>(
  base: string,
  files: readonly T[],
  named: (file: T) => NamedFile,
): T[] {
  const version = (file: T) => versionOf(named(file)).version;
  return files
    .filter((file) => versionOf(named(file)).base === base)
    .sort((a, b) => version(b) - version(a));
}

interface OwnedVersion {
  readonly name: string;
  /** Undefined for the admins. */
  readonly stack: string | undefined;
  readonly isDetached: boolean | undefined;
  readonly createdAt: number;
}

/**
 * Those of `versions` that belong to the series' owner. Release 0.2.0 let others add some: until they
 * are marked as detached, the owner is that of version 1, or else the admins, or else that of the oldest.
 */
export function ownersVersions<T>(
  base: string,
  versions: readonly T[],
  describe: (file: T) => OwnedVersion,
): T[] {
  const attached = versions
    .map((file) => ({ file, ...describe(file) }))
    .filter(({ isDetached }) => !isDetached);
  const first =
    attached.find(({ name }) => name === base) ??
    attached.find(({ stack }) => stack === undefined) ??
    attached.toSorted((a, b) => a.createdAt - b.createdAt)[0];
  return attached.filter(({ stack }) => stack === first?.stack).map(({ file }) => file);
}
