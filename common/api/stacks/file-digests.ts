import { createHash } from 'node:crypto';

/** The body of `POST /stacks/{name}/files`. The response has those of the digests that the stack stores. */
export interface FileDigests {
  readonly Digests: readonly string[];
}

export const FILE_NOT_STORED = 'the stack stores no data with that digest';

/** Covers the kind and the name, so that a digest cannot copy a secret's data into another object. */
export function fileDigest(kind: 'secret' | 'config', name: string, data: Uint8Array): string {
  return createHash('sha256').update(`${kind}/${name}\0`).update(data).digest('hex');
}
