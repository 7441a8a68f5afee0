import { fileDigest } from '../../common/api/stacks/file-digests.ts';
import type { Steps } from '../../common/async/time-slices.ts';
import { versionIn } from '../model/file-versions.ts';
import type { ReadTx } from '../store/types.ts';
import { FILE_KINDS } from './files.ts';
import { ownMembers } from './ownership.ts';

/** The data of the secrets and configs that a stack owns, by `fileDigest`. The steps do not use `tx`. */
export function storedData(tx: ReadTx, stack: string): Steps<Map<string, Buffer>> {
  const files = FILE_KINDS.flatMap((kind) =>
    ownMembers(tx, stack, kind).map((file) => ({ kind, file })),
  );
  return (function* () {
    const stored = new Map<string, Buffer>();
    for (const { kind, file } of files) {
      const data = file.spec?.data;
      if (data) stored.set(fileDigest(kind, versionIn(file).base, data), data);
      yield;
    }
    return stored;
  })();
}
