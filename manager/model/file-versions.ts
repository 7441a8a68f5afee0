import { type NamedFile, versionsOf } from '../../common/docker/file-versions.ts';
import type { Config } from '../../proto/gen/swarm/objects.ts';
import type { FileKind, ReadTx } from '../store/types.ts';

/** The stored versions of the secret or config `base`, newest first. */
export function storedVersions(tx: ReadTx, kind: FileKind, base: string): Config[] {
  const files = [...tx.find(kind, { name: base }), ...tx.find(kind, { versionOf: base })];
  return versionsOf<Config>(base, files, namedFile);
}

export function namedFile({ spec }: Config): NamedFile {
  return spec?.annotations ?? { name: '', labels: {} };
}
