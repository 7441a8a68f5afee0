// Finds the versions of rotated secrets and configs by their base names.

import type { ObjectOwner } from '../../common/api/access/owners.ts';
import type { ContainerSpec } from '../../common/api/docker/objects.ts';
import {
  type NamedFile,
  ownersVersions,
  versionPrefix,
  versionsOf,
} from '../../common/workloads/file-versions.ts';
import { filtersQuery } from '../client/client.ts';
import type { Context } from '../output/context.ts';

export type FileKind = 'secret' | 'config';

export interface StoredFile {
  readonly ID: string;
  readonly CreatedAt: string;
  /** Absent before release 0.3.0. */
  readonly Owner?: ObjectOwner;
  readonly Spec: {
    readonly Name: string;
    readonly Labels?: Readonly<Record<string, string>> | null;
  };
}

/** The keys of a container spec's references to each kind. */
export const REFERENCE_KEYS = {
  secret: { list: 'Secrets', id: 'SecretID', name: 'SecretName' },
  config: { list: 'Configs', id: 'ConfigID', name: 'ConfigName' },
} as const;

type Reference = Partial<Record<(typeof REFERENCE_KEYS)[FileKind]['id' | 'name'], string>>;

export function namedFile({ Spec }: StoredFile): NamedFile {
  return { name: Spec.Name, labels: Spec.Labels ?? {} };
}

/** What each name stands for: all versions of a base name, newest first, or the one so named. */
export async function fetchVersions(
  context: Context,
  kind: FileKind,
  names: readonly string[],
): Promise<StoredFile[][]> {
  if (names.length === 0) return [];
  const query = filtersQuery(names.map((name) => `name=${versionPrefix(name)}`));
  const files = await context.api.get<StoredFile[]>(`/${kind}s`, query);
  return names.map((name) => {
    const versions = ownersVersions(name, versionsOf(name, files, namedFile), (file) => ({
      name: file.Spec.Name,
      stack: file.Owner?.Stack || undefined,
      isDetached: file.Owner?.Detached,
      createdAt: Date.parse(file.CreatedAt),
    }));
    return versions.length > 0 ? versions : files.filter(({ Spec }) => Spec.Name === name);
  });
}

export function referencesOf(
  container: ContainerSpec | undefined,
  kind: FileKind,
): readonly Reference[] {
  return container?.[REFERENCE_KEYS[kind].list] ?? [];
}

/** Replaces each base name with the names of its versions that `container` uses, if there are any. */
export async function usedVersionNames(
  context: Context,
  kind: FileKind,
  container: ContainerSpec | undefined,
  names: readonly string[],
): Promise<string[]> {
  const used = new Set(referencesOf(container, kind).map((one) => one[REFERENCE_KEYS[kind].name]));
  const unknown = names.filter((name) => !used.has(name));
  const versions = used.size > 0 ? await fetchVersions(context, kind, unknown) : [];
  return names.flatMap((name) => {
    const found = versions[unknown.indexOf(name)] ?? [];
    const matches = found.map(({ Spec }) => Spec.Name).filter((one) => used.has(one));
    return matches.length > 0 ? matches : [name];
  });
}
