import { isDeepStrictEqual } from 'node:util';
import { groupBy } from '../../common/base/group-by.ts';
import { ORIGIN_LABEL } from '../../common/stacks/migration-record.ts';
import {
  nextVersion,
  VERSION_LABEL,
  VERSION_OF_LABEL,
} from '../../common/workloads/file-versions.ts';
import type { Config } from '../../proto/gen/swarm/objects.ts';
import type { ConfigSpec, SecretSpec } from '../../proto/gen/swarm/specs.ts';
import type { StackFile } from '../../proto/gen/swarm/stacks.ts';
import { Annotations } from '../../proto/gen/swarm/types.ts';
import { findByName } from '../admission/stack/specs.ts';
import { versionIn } from '../model/file-versions.ts';
import { resolveOwned } from '../model/resolve-owned.ts';
import { nameOf } from '../model/specs/specs.ts';
import type { FileKind, ReadTx } from '../store/types.ts';
import { findOwned } from './ownership.ts';

export const FILE_KINDS = ['secret', 'config'] as const;

/** A secret or config to create, or with `id` to relabel. */
export interface FileWrite {
  readonly kind: FileKind;
  readonly spec: SecretSpec | ConfigSpec;
  readonly id?: string;
}

/** Chooses the version of each secret and config that a deploy uses. */
export class FileVersions {
  readonly writes: FileWrite[] = [];
  readonly files: StackFile[] = [];
  readonly #tx: ReadTx;
  readonly #stack: string;
  /** These three are keyed by `fileKey`: two of the base name, one of the version's name. */
  readonly #stored = new Map<string, Config[]>();
  readonly #chosen = new Map<string, string>();
  readonly #reserved = new Set<string>();

  constructor(tx: ReadTx, stack: string) {
    this.#tx = tx;
    this.#stack = stack;
    for (const kind of FILE_KINDS) {
      const files: Config[] = [...tx.find(kind, { stack })].sort(newestFirst);
      const byBase = groupBy(files, (file) => fileKey(kind, versionIn(file).base));
      for (const [key, versions] of byBase) this.#stored.set(key, versions);
    }
  }

  /** Reuses a version with the same data, or plans a new one. */
  declare(kind: FileKind, spec: SecretSpec | ConfigSpec): void {
    const base = nameOf(spec);
    findOwned(this.#tx, this.#stack, kind, base);
    const versions = this.#stored.get(fileKey(kind, base)) ?? [];
    for (const version of versions) findOwned(this.#tx, this.#stack, kind, nameOf(version.spec));
    const same = versions.find((file) => hasSameContent(file.spec, spec));
    const name = same ? this.#reuse(kind, same, spec) : this.#create(kind, versions[0], spec);
    this.#chosen.set(fileKey(kind, base), name);
    this.files.push({ kind, name });
  }

  /** The version that a reference means. An external name means its latest rotation. */
  resolve(kind: FileKind, base: string): string {
    const chosen = this.#chosen.get(fileKey(kind, base));
    if (chosen !== undefined) return chosen;
    const latest = resolveOwned(this.#tx, this.#stack, kind, base)?.object;
    const name = latest && versionIn(latest).base === base ? nameOf(latest.spec) : base;
    this.#chosen.set(fileKey(kind, base), name);
    return name;
  }

  #reuse(kind: FileKind, { id, spec: stored }: Config, spec: ConfigSpec): string {
    const name = nameOf(stored);
    const before = stored?.annotations?.labels ?? {};
    const own = Object.entries(before).filter(([key]) =>
      [VERSION_LABEL, VERSION_OF_LABEL, ORIGIN_LABEL].includes(key),
    );
    const labels = { ...spec.annotations?.labels, ...Object.fromEntries(own) };
    if (!isDeepStrictEqual({ ...before }, labels)) {
      const annotations = Annotations.fromPartial({ name, labels });
      this.writes.push({ kind, id, spec: { ...spec, annotations } });
    }
    return name;
  }

  #create(kind: FileKind, latest: Config | undefined, spec: ConfigSpec): string {
    const isTaken = (name: string) =>
      this.#reserved.has(fileKey(kind, name)) || findByName(this.#tx, kind, name) !== undefined;
    const { name, labels } = nextVersion(
      nameOf(spec),
      latest ? versionIn(latest).version : 0,
      isTaken,
    );
    this.#reserved.add(fileKey(kind, name));
    const annotations = Annotations.fromPartial({
      name,
      labels: { ...spec.annotations?.labels, ...labels },
    });
    this.writes.push({ kind, spec: { ...spec, annotations } });
    return name;
  }
}

export function fileKey(kind: string, name: string): string {
  return `${kind}/${name}`;
}

function newestFirst(a: Config, b: Config): number {
  return versionIn(b).version - versionIn(a).version;
}

function hasSameContent(stored: ConfigSpec | undefined, wanted: ConfigSpec): boolean {
  if (!stored || stored.templating?.name !== wanted.templating?.name) return false;
  return stored.data.equals(wanted.data);
}
